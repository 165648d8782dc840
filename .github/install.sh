#!/bin/sh
# Downloads a release of engine, verifies its checksum and installs it.
# The last line starts the work, so that a truncated download of this script does nothing.
set -eu

# The copy in a release has that release's values here.
default_repository='' default_version=''

usage='Usage: install.sh [OPTION...]
  --repository URL    The repository that publishes the releases (or set ENGINE_REPOSITORY)
  --version VERSION   The release to install; by default, the one that this script came with
  --sha256 DIGEST     The digest of its archive; by default, the one in its SHA256SUMS
  --prefix DIRECTORY  Where to put bin/ and share/; by default ~/.local, or /usr/local for root'

die() {
  printf 'error: %s\n' "$1" >&2
  exit 1
}

read_options() {
  repository=${ENGINE_REPOSITORY:-$default_repository} version=$default_version expected='' prefix=''
  while [ $# -gt 0 ]; do
    case $1 in
      -h | --help) echo "$usage" && exit ;;
      --*=*) option=${1%%=*} value=${1#*=} ;;
      --repository | --version | --sha256 | --prefix)
        [ $# -gt 1 ] || die "$1 needs a value"
        option=$1 value=$2
        shift
        ;;
      *) option=$1 ;;
    esac
    shift
    case $option in
      --repository) repository=$value ;;
      --version) version=${value#v} ;;
      --sha256) expected=$(printf %s "$value" | tr A-F a-f) ;;
      --prefix) prefix=$value ;;
      *) die "unknown option $option; see --help" ;;
    esac
  done

  repository=${repository%/}
  repository=${repository%.git}
  case $repository in
    https://*) protocols='=https' ;;
    http://*) protocols='=http,https' ;;
    *) die 'set --repository or ENGINE_REPOSITORY to the HTTPS URL of the repository' ;;
  esac
  case $version in
    '' | *[!0-9A-Za-z.+-]*) die 'set --version to a release, such as 1.2.3' ;;
  esac
  if [ -z "$prefix" ]; then
    if [ "$(id -u)" = 0 ]; then prefix=/usr/local; else prefix=${HOME:?set it, or pass --prefix}/.local; fi
  fi
  case $prefix in /*) ;; *) prefix=$PWD/$prefix ;; esac
}

find_target() {
  platform="$(uname -s) $(uname -m)"
  case $platform in
    'Linux x86_64') target=x86_64-unknown-linux-gnu ;;
    'Linux aarch64') target=aarch64-unknown-linux-gnu ;;
    'Linux armv7l' | 'Linux armv8l') target=armv7-unknown-linux-gnueabihf ;;
    'Linux i686') target=i686-unknown-linux-gnu ;;
    'Linux riscv64') target=riscv64gc-unknown-linux-gnu ;;
    'Darwin arm64') target=aarch64-apple-darwin ;;
    'Darwin x86_64') target=x86_64-apple-darwin ;;
    *) die "engine has no build for $platform" ;;
  esac
}

download() { # FILE
  # The message omits the URL, which may contain a token.
  curl -fsSL --retry 3 --proto "$protocols" -o "$work/$1" "$repository/releases/download/v$version/$1" ||
    die "cannot download $1 of release $version"
}

verify() { # FILE
  if command -v sha256sum >/dev/null; then actual=$(sha256sum <"$work/$1"); else actual=$(shasum -a 256 <"$work/$1"); fi
  actual=${actual%% *}
  [ "$actual" = "$expected" ] || die "$1 has the SHA-256 digest $actual, not $expected; nothing was installed"
}

install_files() { # DIRECTORY
  { mkdir -p "$prefix/bin" && staged=$(mktemp "$prefix/bin/.engine.XXXXXX"); } 2>/dev/null ||
    die "cannot write to $prefix/bin; choose another --prefix, or run this script as its owner"
  cp "$1/bin/engine" "$staged"
  chmod 755 "$staged"
  installed=$("$staged" --version) || die 'the downloaded program does not run on this machine; nothing was installed'
  [ ! -d "$prefix/bin/engine" ] || die "$prefix/bin/engine is a directory"
  # A rename does not disturb a running engine.
  mv -f "$staged" "$prefix/bin/engine"
  cp -R "$1/share" "$prefix/" || echo 'warning: some man pages or shell completions were not installed' >&2
}

main() {
  read_options "$@"
  find_target
  for program in curl tar gzip; do command -v $program >/dev/null || die "this script needs $program"; done
  command -v sha256sum >/dev/null || command -v shasum >/dev/null || die 'this script needs sha256sum or shasum'

  umask 022
  work=$(mktemp -d) staged=''
  trap 'rm -rf "$work" ${staged:+"$staged"}' EXIT
  trap 'exit 130' HUP INT TERM

  name=engine-$version-$target
  if [ -z "$expected" ]; then
    download SHA256SUMS
    while read -r digest file; do
      [ "$file" != "$name.tar.gz" ] || expected=$digest
    done <"$work/SHA256SUMS"
    [ -n "$expected" ] || die "release $version has no build for $platform"
  fi
  download "$name.tar.gz"
  verify "$name.tar.gz"
  tar -xzf "$work/$name.tar.gz" -C "$work"
  install_files "$work/$name"

  printf 'Installed %s as %s\n' "$installed" "$prefix/bin/engine"
  [ "$(command -v engine)" = "$prefix/bin/engine" ] || printf 'To use it, put %s first on your PATH.\n' "$prefix/bin"
}

main "$@"

"""The grammar of generated templates.

A rule is Jinja source in which `<kind>` stands for another generated expression, and `<<a¦b>>` for one of the alternatives.
Rules are separated by line breaks or by ` ; `. Variables are those of variables.json.
"""

from __future__ import annotations

# Expressions without operands. Kinds that have no other rules are arguments of particular filters.
ATOMS = {
    "str": """
        '' ; ' ' ; 'a' ; 'abc' ; 'Hello World' ; 'my_service-name x2y' ; '  padded  ' ; 'a,b,,c' ; 'aXbXXc' ; 'ABC' ; "o'neil mc-x"
        'straße' ; 'ÉCOLE été' ; 'ΟΔΟΣ ΣΑΣ' ; 'İıǆﬁ' ; '日本語' ; '😀 x' ; '²³' ; '٣٤' ; '½' ; '12' ; '-7' ; '007' ; '1.50' ; '1e3' ; ' 42 '
        '0x1F' ; '1_000' ; 'nan' ; 'true' ; 'None' ; 'a b  c' ; '<b>x &amp; y</b><!-- <i> -->' ; 'a=1&b=x+y%20z%e9' ; '100%' ; '$a {b}'
        '<piece><piece><piece>' ; '<piece><piece><piece><piece><piece><piece>' ; '<piece><piece> <piece><piece><piece>-<piece><piece>'
        '<digits><<¦.¦_¦e>><digits>' ; '<<¦-¦+¦ ¦0x¦0b>><digits>'
        host ; lines ; separators ; quotes ; invisible ; prose ; ('hYdr/w==' | b64decode) ; ('YQBi6Q==' | b64decode)
    """,
    "piece": "a ; b ; ab ; X ; Foo ; word ; l ; e ; - ; -- ; _ ; . ; , ; / ; : ; = ; # ; 0 ; 1 ; 42 ; é ; ß ; Σ ; ǅ ; 中 ; \" ; ( ; < ; > ; & ; %",
    "digits": "0 ; 1 ; 5 ; 9 ; 10 ; 25 ; 99 ; 125 ; 995 ; 4096 ; 99999 ; 123456789012",
    "sub": "'' ; 'a' ; 'b' ; '.' ; ' ' ; ',' ; 'X' ; 'XX' ; 'l' ; 'e' ; 'ab' ; '-' ; 'é' ; 'line' ; '0' ; 'Hello' ; 'org'",
    "char": "'*' ; '0' ; ' ' ; 'é' ; '-'",
    "small": "0 ; 1 ; 1 ; 2 ; 2 ; 3 ; 4 ; 5 ; 8 ; (-1) ; (-2) ; (-5) ; count",
    "width": "0 ; 1 ; 4 ; 7 ; 10 ; 15 ; 22 ; 40 ; (-3)",
    "int": """
        0 ; 1 ; 2 ; 3 ; 7 ; 10 ; 25 ; 255 ; 1000 ; 1024 ; 1536 ; 123456789 ; (-1) ; (-7) ; (-2500) ; count ; huge ; (-huge)
        9007199254740993 ; 9223372036854775807 ; 9223372036854775808 ; (-9223372036854775809) ; (2 ** 127) ; (2 ** 128) ; 0x1f ; 1_000
        <digits> ; (-<digits>)
    """,
    "float": "0.0 ; (-0.0) ; 0.1 ; 0.5 ; 1.0 ; 1.5 ; 2.5 ; 2.675 ; (-1.5) ; 1234.5678 ; 1e16 ; 1e-5 ; 1.5e300 ; 999.999 ; ratio"
    " ; ('inf' | float) ; ('nan' | float) ; <digits>.<digits> ; (-<digits>.<digits>) ; <digits>.<digits>e<<-7¦-3¦4¦15>>",
    "bool": "true ; false ; True ; yes_flag",
    "none": "none ; None ; nothing",
    "bytes": "'abc'.encode() ; 'é x'.encode() ; ''.encode() ; 'é'.encode('latin-1') ; quotes.encode()",
    "list": "[] ; [none] ; mixed ; nested ; [[2, 1], [1, 3], [1]] ; [('a', 1), ('b', 2)] ; [0, false, '', 0.0] ; users",
    "ints": "[<digits>, <digits>, <digits>, <digits>] ; [] ; [1] ; [3, 1, 2] ; ports ; [1, 1.0, true, 2] ; [0.1, 0.2, 0.3] ; [huge, -1, 2 ** 64] ; (range(7) | list) ; (2, 1)",
    "strs": "['<piece>', '<piece><piece>', '<piece>'] ; [] ; ['a'] ; names ; ['b', 'B', 'a', ''] ; ['10', '9', '1.5'] ; ('x', 'y') ; ['a b', 'ß', 'SS']",
    "tuple": "() ; (1,) ; (1, 2) ; ('a', 1, none) ; ((1, 2), [3])",
    "dict": "{} ; {'a': 1} ; settings ; overrides ; sizes ; {1: 'a', 2: 'b'} ; {'a': none, 'b': ''} ; {true: 1, none: 2, 1.5: 3} ; result",
    "records": "users ; users ; [] ; [{'name': 'x', 'uid': 1}, {'name': 'X', 'uid': 1.0}] ; (sizes | dict2items) ; [[1, 'b'], [0, 'a']]",
    "key": "'a' ; 'b' ; 'port' ; 'tags' ; 'token' ; 'tls' ; 'missing' ; 1 ; none ; true",
    "attribute": "'name' ; 'name' ; 'uid' ; 'uid' ; 'group' ; 'home.path' ; 'keys_.0' ; 'value' ; 0 ; '1' ; 'missing.x'",
    "path": """
        '' ; '/' ; '//a' ; '///a//b/' ; '/etc/ssh/sshd_config' ; '/etc/ssh/' ; 'a/b/../c' ; './a/.' ; '../..' ; '.bashrc' ; 'a.tar.gz'
        '<<¦/¦//¦./>><piece><<¦/¦.¦/../>><piece><<¦/¦.x>>'
        '/x.d/y' ; 'a.' ; '/etc//ssl/./a' ; windows ; share ; 'C:' ; 'C:/' ; 'c:x' ; 'C:/a'
    """,
    "url": """
        'https://ann:pw@Example.org:8443/a/b;p?q=1&r=2#top' ; 'http://[::1]:80/' ; 'example.org/a' ; '//host' ; 'mailto:a@b.c' ; 'host:80'
        'file:///etc/x' ; 'HTTP://a:/?#' ; 'urn:isbn:1' ; '' ; ' http://a/b' ; '1a://b' ; 'http://@a' ; 'ssh://git@host:0/x.git'
    """,
    "version": """
        '1.0' ; '1.0.0' ; '1.10' ; '1.9.2' ; '2.0.0-rc.1' ; '2.0.0' ; '2.0.0-rc.10' ; '2.0.0+b1' ; '1.0a1' ; '1.0b2' ; '1.0.post1' ; 1.1
        '1.0.dev1' ; '1!0.5' ; 'v1.2' ; '1.2.3-4ubuntu1' ; '1.2.3-4Ubuntu~1' ; '22.04' ; '1.0+local.1' ; 8 ; '1.0RC1' ; '1_2' ; '2.0.0-a-1'
        '20240101000000000000001' ; '<digits>.<digits><<¦.0¦.1>><<¦a1¦rc2¦-1¦-beta.2¦.post0¦.dev3¦+x>>' ; '1.0<<¦.0>><<a¦b1¦-a¦.dev0¦-2¦+1¦+a>>'
    """,
    "size": "'1' ; '1K' ; '1.5 MB' ; '10Mb' ; '2 gb' ; '3 kilobytes' ; '.5G' ; '1 B' ; '8b' ; '1Y' ; 2.5 ; 1024 ; '1 KiB' ; '0.5' ; ' 1 T '",
    "word": "'yes' ; 'Yes' ; 'y' ; 't' ; 'on' ; 'TRUE' ; '1' ; '0' ; 'no' ; 'n' ; 'f' ; 'off' ; ' yes' ; '' ; 'maybe' ; 1 ; 0 ; 2 ; 1.0 ; '1.0'",
    "seed": "1 ; 42 ; (-7) ; huge ; 1.5 ; (-0.1) ; 'web-1' ; host ; 'é'",
    "encoding": "'utf-8' ; 'utf-16-le' ; 'utf-16' ; 'latin-1' ; 'ascii' ; 'cp1252' ; 'UTF8' ; 'utf-32' ; 'utf-8-sig'",
    "base64": "'YQ==' ; 'YWJj' ; 'w6k=' ; 'hYdr/w==' ; 'YW Jj' ; '' ; 'YQ==YQ==' ; 'Y!WJj' ; 'YQBiAA==' ; 'YQ'",
    "undefined": "missing ; missing.x ; settings.missing ; ports[9] ; users[1].group ; settings.token.x ; ([] | first)",
    "pattern": r"'a' ; '^.' ; '\w+' ; '(\d+)' ; '(?P<n>[a-z])(.)' ; '\s*$' ; '' ; 'a|b' ; '[^.]*' ; '(?i)E' ; '\bl' ; '(x)?b' ; '.\Z'",
    "date": "('2024-02-29 13:05:09' | to_datetime) ; ('1999-12-31' | to_datetime('%Y-%m-%d')) ; ('2024-03-01 00:00:00' | to_datetime)",
}

# Kinds that stand for any of several others.
UNIONS = {
    "any": ["str", "str", "int", "float", "bool", "none", "list", "ints", "strs", "tuple", "dict"],
    "number": ["int", "int", "float", "float", "small", "bool"],
    "seq": ["list", "ints", "ints", "strs", "strs", "tuple"],
    "iterable": ["seq", "seq", "seq", "str", "dict"],
    "scalar": ["str", "int", "float", "bool", "none"],
}

PRINTF_FLAGS = "<<¦¦¦-¦0¦+¦ ¦#¦-0¦+0>><<¦¦1¦6¦12>><<¦¦¦.0¦.2¦.10>>"
ALIGNMENT = "<<¦¦¦<¦>¦^¦*^¦0=¦.<>><<¦¦¦+¦ >><<¦¦¦#>><<¦¦0>><<¦7¦14>><<¦¦¦,¦_>>"
COMPARISON = "<<==¦!=¦<¦<=¦>=>>"
AFFIX = "<<<sub>¦<sub>¦(<sub>, <sub>)¦<sub>, <small>¦<sub>, <small>, <small>>>"
RANGE = "<<¦¦, <small>¦, <small>, <small>¦, none, <small>>>"
SLICE = "[<<¦<small>>>:<<¦<small>>><<¦¦:<small>¦:-1>>]"

# Rules by family and by the kind of their result.
FAMILIES = {
    "operators": {
        "int": """
            <int> <<+¦-¦*¦//¦%>> <int> ; <int> ** <<0¦1¦2¦5>> ; -<int> ; +<int> ; <bool> + <int> ; -<bool> ; <ints>[<small>]
            <small> - <small> * <small> ; <ints>[<bool>] ; -<small> ** 2 ; -<int> | abs ; <small> - -<small> ; <int> + <str> | length * 2
            <small> + (<small> not in <ints>) ; (<any> is not string) * <small> ; (<small> == <small>) + <small> ; <bytes>[<small>]
            (<small> if <bool> else <small>) - (<small>) ; <ints>[<small> if <bool> else 0:][0] ; <ints>[-<ints>[1:] | length]
        """,
        "float": "<number> <<+¦-¦*¦/¦//¦%>> <number> ; <float> ** <small> ; <small> ** <<-1¦0.5¦-2>> ; -<float>",
        "str": f"<str> + <str> ; <any> ~ <any> ; <str> * <small> ; <str>{SLICE} ; <str>[<small>] ; <bytes> ~ ''"
        " ; (<any> if <bool>) ~ <any> ; <small> ~ <small> * <small> ; <str>[<int>:<int>] ; <str>[<str> | length // 2:]",
        "list": f"<seq> + <seq> ; <seq> * <small> ; <seq>{SLICE} ; [<any>, <any>] ; range(<small>, <width>, <small>) | list",
        "tuple": "(<any>, <any>) ; <tuple> + <tuple>",
        "dict": "{<key>: <any>, <key>: <any>} ; dict(<dict>, a=<any>) ; dict(<strs> | zip(<seq>)) ; dict(**sizes) ; dict(['ab', 'cd'])",
        "bytes": f"<bytes> + <bytes> ; <bytes>{SLICE} ; <bytes> * <small>",
        "bool": f"""
            <number> {COMPARISON} <number> ; <str> {COMPARISON} <str> ; <seq> {COMPARISON} <seq> ; <any> <<==¦!=>> <any> ; <int> > <float>
            <number> < <number> <= <number> ; <any> <<in¦not in>> <iterable> ; <sub> in <str> ; <key> in <dict> ; not <any>
            <dict> == <dict> ; <bytes> == <str> ; <small> in <ints> ; [<number>] {COMPARISON} [<number>] ; <small> == <small> != <bool>
            not <small> < <small> < <small> ; (<small>) <= <number> < (<number>) > <small> ; <int> == (<int> | float) ; <small> in range(<width>)
            <tuple> in (<seq> | zip(<seq>)) ; <bytes> in <bytes> ; not <any> in <seq>
        """,
        "any": "<any> <<and¦or>> <any> ; <any> if <any> else <any> ; <dict>[<key>] ; <dict>.<<a¦port¦tls.on¦tags.0>> ; <seq>[<small>]",
    },
    "formatting": {
        "str": f"""
            '%{PRINTF_FLAGS}<<d¦i¦x¦X¦o>>' % <<<int>¦<number>>> ; '%{PRINTF_FLAGS}<<f¦e¦g¦G¦E>>' % <number>
            '%{PRINTF_FLAGS}<<s¦r¦a>>' % (<any>,) ; '%s' % <any> ; '%s=%s %d%%' % (<any>, <any>, <number>) ; '%c' % <<65¦233¦'x'>>
            '%(port)05d %(tags)s' % <dict> ; '%*d|%.*f' % (<small>, <int>, <small>, <float>) ; '%s-%s' | format(<any>, <any>)
            '%(a)s' | format(a=<any>) ; '%{PRINTF_FLAGS}<<d¦f¦s>>' | format(<number>) ; <str> | format
            '{{:{ALIGNMENT}<<¦d¦x¦X¦b¦o¦n>>}}'.format(<int>) ; '{{:{ALIGNMENT}<<¦.0¦.1¦.3¦.12>><<¦f¦e¦g¦%¦G>>}}'.format(<number>)
            '{{:<<¦<¦^¦*^¦0>><<¦3¦12>><<¦.2>><<¦s>>}}'.format(<str>) ; '{{}} {{}}'.format(<any>, <any>) ; '{{1}}{{0}}{{1}}'.format(<any>, <any>)
            '{{<<!r¦!s¦!a¦!r:12¦!s:^9>>}}'.format(<any>) ; '{{a}}-{{b[0]}}'.format(a=<any>, b=<seq>) ; '{{0[port]}} {{0.port}}'.format(<dict>)
            '{{:{{}}}}|'.format(<scalar>, <width>) ; '{{port}}'.format(**settings) ; '{{port}}'.format_map(<dict>) ; '{{:>9}}'.format(<scalar>)
            '{{}}.{{}}'.format(*<seq>)
        """,
    },
    "methods": {
        "str": """
            <str>.<<lower¦upper¦title¦capitalize¦swapcase¦casefold¦strip¦lstrip¦rstrip¦expandtabs>>()
            <str>.<<lower¦upper¦title¦capitalize¦swapcase¦casefold>>() ; <str>.<<strip¦lstrip¦rstrip>>(<<<sub>¦<str>¦none>>)
            <str>.<<center¦ljust¦rjust>>(<width><<¦, <char>>>) ; <str>.zfill(<width>) ; <str>.expandtabs(<<¦tabsize=>><small>)
            <str>.replace(<sub>, <sub><<¦, <small>>>) ; <sub>.join(<<<strs>¦<iterable>>>) ; <str>.<<removeprefix¦removesuffix>>(<sub>)
            <str>.translate(<<{97: 'xy', 98: none, 108: 76}¦''.maketrans('ab', 'xy')¦''.maketrans('a', 'b', 'l ')¦''.maketrans({'a': 'Z'})>>)
            <bytes>.decode(<<¦<encoding>¦'utf-8', 'replace'¦'ascii', errors='ignore'>>) ; <bytes>.hex(<<¦':'>>)
        """,
        "bytes": """
            <str>.encode(<<¦<encoding>¦'ascii', 'ignore'¦'ascii', errors='replace'¦encoding='latin-1', errors='backslashreplace'>>)
            <bytes>.<<upper¦lower¦strip>>() ; <bytes>.replace(<bytes>, <bytes>) ; <bytes>.join([<bytes>, <bytes>]) ; <int>.to_bytes(<<4¦16>>, <<'big'¦'little'>>)
        """,
        "int": f"""
            <str>.<<find¦rfind¦index¦rindex¦count>>(<sub>{RANGE}) ; (<any>, <any>, 1).count(<any>) ; <ints>.index(<<1¦80¦2>>{RANGE})
            <int>.<<bit_length¦bit_count>>() ; <seq>.index(<any>) ; <bytes>.<<find¦count>>(<bytes>)
        """,
        "bool": f"""
            <str>.<<isalnum¦isalpha¦isascii¦isdecimal¦isdigit¦isidentifier¦islower¦isnumeric¦isprintable¦isspace¦istitle¦isupper>>()
            <str>.<<isalnum¦isalpha¦isdecimal¦isdigit¦islower¦isnumeric¦istitle¦isupper>>() ; <str>.<<startswith¦endswith>>({AFFIX})
            <float>.is_integer()
        """,
        "strs": """
            <str>.<<split¦rsplit>>(<<¦<sub>¦<sub>, <small>¦none, <small>¦maxsplit=<small>¦sep=<sub>>>)
            <str>.splitlines(<<¦true¦keepends=<bool>>>) ; <str>.<<partition¦rpartition>>(<sub>)
        """,
        "list": "<dict>.<<keys¦values¦items>>() ; <list>.copy() ; <bytes> | list ; <bytes>.split()",
        "dict": "<dict>.copy() ; {}.fromkeys(<strs><<¦, <any>>>)",
        "any": "<dict>.get(<key><<¦, <any>>>) ; <dict>.copy().<<pop¦setdefault>>(<key><<¦, <any>¦, none>>) ; (<seq> | list).pop(<<¦<small>>>)",
        "template": """
            {% set x = <seq> | list %}{% set r = x.<<append(<any>)¦extend(<iterable>)¦insert(<small>, <any>)¦remove(<small>)>> %}{{ [r, x] }}
            {% set x = <seq> | list %}{% set r = x.<<pop()¦pop(<small>)¦reverse()¦clear()¦sort()¦sort(reverse=<bool>)>> %}{{ [r, x] }}
            {% set x = <dict>.copy() %}{% set r = x.<<update(<dict>)¦update(a=<any>)¦update([(<key>, 1)], b=2)¦popitem()>> %}{{ [r, x] }}
            {% set x = <dict>.copy() %}{% set r = x.<<pop(<key>, <any>)¦setdefault(<key>, <any>)¦setdefault(<key>)¦clear()>> %}{{ [r, x] }}
        """,
    },
    "strings": {
        "str": """
            <<<str>¦<str>¦<any>>> | <<lower¦upper¦capitalize¦title¦trim¦string¦quote¦striptags¦urlencode¦urldecode>>
            <any> | string ; <str> | trim(<sub>) ; <str> | center(<<¦<width>>>) ; <bytes> | <<string¦b64encode¦md5>>
            <str> | replace(<sub>, <scalar><<¦, <small>>>) ; <str> | indent(<<¦<small>¦<sub>¦<small>, <bool>¦blank=true¦2, true, true>>)
            <str> | truncate(<width><<¦, <bool>¦, <bool>, <sub>¦, false, '..', <small>¦, leeway=0>>)
            <str> | wordwrap(<width><<¦, <bool>¦, wrapstring='|'¦, break_on_hyphens=false>>) ; <dict> | <<urlencode¦xmlattr¦xmlattr(false)>>
            <str> | comment(<<¦'c'¦'cblock'¦'xml'¦'erlang'¦decoration=<sub>¦prefix=<sub>, postfix=<sub>¦prefix_count=<small>, postfix_count=2>>)
            <str> | comment(<<postfix=''¦prefix=''¦beginning='B', end='E'¦'xml', newline='|'¦postfix_count=0>>)
            <any> | <<md5¦sha1¦checksum¦hash¦hash('sha256')¦hash('sha3_256')¦to_uuid¦b64encode>> ; <records> | urlencode
            <str> | b64encode(<<<encoding>¦urlsafe=true>>) ; <base64> | b64decode(<<¦¦<encoding>¦urlsafe=true>>)
            <<'hYdr_w=='¦'-_-_YWJj'>> | b64decode(urlsafe=true)
            <path> | <<basename¦dirname¦normpath¦win_basename¦win_dirname>> ; [<path>, <path>] | <<path_join¦commonpath>>
            ('/a/' ~ <path>) | relpath('/' ~ <path>) ; <url> | urlsplit(<<'hostname'¦'port'¦'path'¦'scheme'¦'netloc'¦'username'>>)
        """,
        "strs": "<str> | split(<<¦<sub>¦<sub>, <small>¦none, <small>>>) ; <path> | <<splitext¦ansible.builtin.win_splitdrive>>",
        "int": "<str> | <<wordcount¦length>> ; <bytes> | length",
        "dict": "<url> | urlsplit",
        "template": "{{ <any> | <<escape¦forceescape¦type_debug>> }} ; {{ <<settings¦users¦mixed¦quotes¦invisible¦huge¦(1, 'a')>> | pprint }}",
    },
    "numbers": {
        "int": """
            <any> | int(<<¦¦<any>¦base=16¦0, 8¦base=0¦base=2>>) ; <str> | int ; <number> | abs ; <int> | round(<small>)
            <size> | human_to_bytes(<<¦¦'M'¦isbits=true¦default_unit='Kb', isbits=true>>) ; <ints> | sum(<<¦start=<number>>>)
            <int> | random(<<¦start=<small>, ¦step=<small>, ¦1, 5, >>seed=<seed>) ; <records> | sum(attribute=<attribute>)
        """,
        "float": """
            <any> | float(<<¦<any>>>) ; <str> | float ; <number> | round(<<¦<small>¦<small>, 'ceil'¦<small>, 'floor'¦method='floor'>>)
            <number> | log(<<¦2¦10¦<number>>>) ; <number> | pow(<small>) ; <number> | root(<<¦3¦<small>>>)
        """,
        "str": """
            <number> | human_readable(<<¦true¦unit='M'¦unit='k'¦isbits=true, unit='G'¦unit='B'>>)
            <<<number>¦<str>>> | filesizeformat(<<¦true>>)
        """,
        "bool": "<<<word>¦<word>¦<any>>> | bool",
    },
    "containers": {
        "list": """
            <iterable> | <<list¦reverse¦unique¦sort¦flatten¦select¦reject>> ; <seq> | flatten(<<<small>¦skip_nulls=false¦1, false>>)
            <seq> | sort(<<true¦case_sensitive=true¦reverse=<bool>>>) ; <seq> | unique(<<true¦false¦case_sensitive=<bool>>>)
            <iterable> | <<batch¦slice>>(<small><<¦, <any>>>) ; <iterable> | <<zip¦zip_longest¦product>>(<iterable>)
            <seq> | zip_longest(<seq>, fillvalue=<any>) ; <ints> | product(repeat=<<0¦1¦2>>) ; <seq> | <<permutations¦combinations>>(<<0¦1¦2>>)
            <seq> | <<union¦intersect¦difference¦symmetric_difference>>(<seq>) | map('string') | sort(case_sensitive=true)
            <seq> | shuffle(seed=<seed>) ; <dict> | <<dict2items¦items¦dictsort¦dictsort(true)¦dictsort(by='value')¦dictsort(reverse=true)>>
            <dict> | dict2items(key_name=<key>, value_name='v') ; <seq> | map(<<'string'¦'int'¦'upper'¦'length'¦'type_debug'¦'bool'¦'first'>>)
            <seq> | <<select¦reject>>(<<'string'¦'number'¦'none'¦'odd'¦'truthy'¦'mapping'¦'sequence'¦'eq', <any>¦'gt', <scalar>¦'in', <iterable>>>)
            <records> | map(attribute=<attribute><<¦¦, default=<any>>>) ; <records> | groupby(<attribute><<¦, 'z'¦, case_sensitive=true>>)
            <records> | map(attribute=<attribute>) | <<select('defined')¦reject('undefined')¦map('default', <any>)¦map('string') | select('defined')>>
            <records> | subelements(<<'keys_'¦['keys_']¦'missing', true¦'home.x', skip_missing=true>>)
            [<key>, <key>] | map('extract', <dict><<¦, 0¦, ['versions', 0]>>) | select('defined') ; [[1], [2]] | sum(start=<seq>)
        """,
        "records": """
            <records> | <<selectattr¦rejectattr>>(<attribute><<¦, 'defined'¦, 'none'¦, 'eq', <scalar>¦, 'ge', 1001¦, 'in', <seq>¦, 'contains', 'b'>>)
            <records> | <<sort¦unique>>(attribute=<attribute><<¦, case_sensitive=true>>) ; <records> | sort(attribute='uid,name', reverse=<bool>)
        """,
        "dict": """
            <dict> | combine(<dict><<¦, <dict>¦, recursive=true>>) ; [<dict>, <dict>] | combine ; <dict> | dict2items | items2dict
            settings | combine(<dict>, recursive=<bool>, list_merge=<<'keep'¦'append'¦'prepend'¦'append_rp'¦'prepend_rp'>>)
            <records> | items2dict(key_name=<attribute>, value_name=<attribute>) ; <records> | rekey_on_member(<attribute><<¦, 'overwrite'>>)
        """,
        "str": "<iterable> | join(<<¦<sub>¦<scalar>>>) ; <records> | join(',', attribute=<attribute>)",
        "int": "<iterable> | <<length¦count>> ; <records> | map(attribute=<attribute>) | length",
        "any": """
            <iterable> | <<first¦last¦min¦max>> ; <strs> | <<min¦max>>(case_sensitive=true) ; <records> | <<min¦max>>(attribute=<attribute>)
            <<<any>¦<undefined>>> | <<default¦d>>(<<¦<any>¦<any>, true¦<any>, boolean=<bool>>>) ; <any> | ternary(<any>, <any><<¦, <any>>>)
            <records> | groupby(<attribute>) | map(<<'first'¦'last'¦attribute='grouper'¦attribute='list'>>) | list
            <any> | mandatory ; <seq> | random(seed=<seed>) ; <key> | extract(<dict>) ; <undefined> | <<upper¦int¦list¦length>> | default(<any>)
            <any> | ternary(<any>, <undefined>) | default('u') ; <dict> | attr('port') | default('u')
        """,
    },
    "tests": {
        "bool": """
            <any> is <<¦not >><<none¦string¦mapping¦sequence¦iterable¦number¦integer¦float¦boolean¦callable¦true¦false¦truthy¦falsy¦nan>>
            <<<any>¦<undefined>>> is <<defined¦undefined>> ; <number> is <<odd¦even¦divisibleby(<number>)>> ; <<<str>¦<any>>> is <<lower¦upper>>
            <any> is <<eq¦ne>>(<any>) ; <number> is <<lt¦le¦gt¦ge¦eq>>(<number>) ; <seq> is <<lt¦ge¦eq>>(<seq>) ; <any> is in(<iterable>)
            <iterable> is contains(<any>) ; <iterable> is <<subset¦superset>>(<iterable>) ; <iterable> is <<any¦all>>
            <word> is <<truthy¦falsy>>(convert_bool=true) ; <any> is sameas(<<none¦true¦false>>) ; <path> is abs
            <version> is version(<version>, <<'<'¦'ge'¦'=='¦'ne'>><<¦¦, strict=true¦, version_type='semver'¦, version_type='pep440'>>)
            <version> is version(<version>, 'lt') ; <url> is <<uri¦url¦urn¦url(['https', 'file'])¦uri(schemes=['http'])>>
            <dict> is <<changed¦failed¦succeeded¦skipped¦reachable¦finished¦started>> ; <bytes> is <<string¦sequence¦iterable>>
            <word> is <<filter¦test>> ; <<'upper'¦'combine'¦'odd'¦'version'¦'ansible.builtin.bool'>> is <<filter¦test>>
        """,
    },
    "statements": {
        "body": """
            {{ <any> }} ; {{ <any> }} ; {{ <any> }}{{ <any> }} ; a{{ <any> }} ; text ; {{ none }}{{ <any> }} ; {{ '' }}{{ <any> }}
            {% if <any> %}{{ <any> }}{% endif %} ; {% for i in <seq> %}{{ i }}{% endfor %} ; {%- set y = <any> -%} {{- y -}}
            {% set y %}<body>{% endset %}{{ y }} ; {% set y %}{{ <any> }}{% endset %}{{ <any> }} ; {% filter default %}<body>{% endfilter %}
        """,
        "template": """
            <body> ; <body><body> ; {% macro m() %}<body>{% endmacro %}{{ <<m()¦[m()]¦m() | type_debug¦m() ~ m()¦1 if m() else 2>> }}
            {% macro m(a, b=<any>) %}{{ <<a¦b¦[a, b]¦varargs¦kwargs>> }}{% endmacro %}{{ [m(<any><<¦, <any>¦, b=<any>¦, 1, 2¦, c=3>>)] }}
            {% set x %}<body>{% endset %}{{ <<x¦[x]¦x | type_debug>> }} ; {% set x | <<string¦default¦list¦trim>> %}<body>{% endset %}{{ [x] }}
            {% filter <<type_debug¦upper¦length¦string | trim>> %}<body>{% endfilter %}
            {% macro m() %}{{ <<caller()¦[caller()]>> }}{% endmacro %}{% call m() %}<body>{% endcall %}
            {% macro f(n) %}{% if n > 0 %}{{ n * f(n - 1) }}{% else %}{{ 1 }}{% endif %}{% endmacro %}{{ f(<small>) }}
            {% for x in <iterable><<¦ if x¦ if x is string>> %}{{ x }}:{{ loop.<<index¦last¦length¦revindex0¦first¦cycle(1, 2)>> }},{% endfor %}
            {% for x in <iterable><<¦ if x>> %}{{ loop.<<previtem¦nextitem>> | default('-') }}{{ loop.changed(x) }}{% else %}empty{% endfor %}
            {% set seen = [] %}{% for x in <seq> if x not in seen %}{% set _ = seen.append(x) %}{{ loop.<<index¦index0¦first>> }}{% endfor %}{{ seen }}
            {% set n = namespace(c=0) %}{% for x in <seq> if n.c < <small> %}{% set n.c = n.c + 1 %}{{ x }},{% else %}none{% endfor %}
            {% set n = namespace(c=0) %}{% for x in <seq> if n.c < <small> %}{% set n.c = n.c + 1 %}{{ loop.<<last¦length¦nextitem is defined>> }}{% endfor %}
            {% for k, v in <dict><<.items()¦ | dictsort>><<¦ if v>> %}{{ k }}={{ v }},{% endfor %} ; {% set a, b = <iterable> %}{{ [b, a] }}
            {% set x = <seq> | list %}{% for i in x if x | length < 9 %}{% set _ = x.<<append(1)¦pop()>> %}{% endfor %}{{ x }}
            {% for x in nested recursive %}{{ loop(x) if x is sequence and x is not string else x }}{{ loop.depth }}{% endfor %}
            {% set c = cycler(<any>, <any>) %}{% set j = joiner(<<¦<sub>>>) %}{% for x in <seq> %}{{ j() }}{{ c.<<next()¦current>> }}{% endfor %}
            {% set n = namespace(<<v=<any>¦{'v': 1}>>) %}{% for x in <seq> %}{% set n.v = <<x¦[n.v, x]¦n.v ~ x>> %}{% endfor %}{{ n.v }}
            {% for k, v in <records> | groupby(<attribute>) %}{{ k }}{{ v | length }}{% endfor %} ; {% for x in (<seq> if <bool>) %}{{ x }}{% endfor %}
            {% for x in <records> | map(attribute=<attribute>) if x is defined %}{{ x }}{% endfor %}
            {% set d = {} %}{% for k, v in <seq> | zip(<seq>) if k | string not in d -%} {{ d.update({k | string: v}) }}{{ loop.revindex }}{% endfor %}
            {% set s = [] %}{% for x in <seq> if x not in s %}{% for y in <seq> if y not in s %}{{ s.append(y) }}{{ loop.index }}{% endfor %}{{ loop.last }}{% endfor %}
            {% for d in users<<¦ | reverse¦ | unique¦ | flatten¦ | select>> %}{{ d.update(a=<small>) }}{% endfor %}{{ users }}
            {% macro m(f) %}{{ [caller(f)] }}{% endmacro %}{% call(v) m(<any>) %}{{ v }}<<¦<body>>>{% endcall %}
            {% with a = <any> %}{{ a }}{% endwith %} ; <{{ <any> if <bool> }}> ; <{{ <bytes> }}>
        """,
    },
    "regex": {
        "str": r"""
            <str> | regex_replace(<pattern>, <<'-'¦'\1'¦'[\g<0>]'¦''>><<¦, ignorecase=true¦, multiline=true¦, count=1>>)
            <str> | regex_escape(<<¦'posix_basic'>>)
        """,
        "any": r"<str> | regex_search(<pattern><<¦, '\1'¦, ignorecase=true>>) ; <str> | regex_findall(<pattern><<¦, multiline=true>>)",
        "bool": "<str> is <<match¦search¦regex>>(<pattern><<¦, ignorecase=true¦, multiline=true>>)",
    },
    "dates": {
        "str": """
            <date>.strftime(<<'%Y-%m-%d %H:%M:%S'¦'%a %b %e %j'¦'%U %W %y %I%p'¦'%G-%V-%u'>>) ; <date>.<<isoformat()¦date()¦time()>> | string
            (<date> - <date>) | string ; <<'%F %T'¦'%c'¦'%d.%m.%y %Z'>> | strftime(<<0¦86399¦1700000000.5¦-1>>, utc=true)
        """,
        "int": "<date>.<<year¦day¦weekday()¦isoweekday()¦toordinal()>> ; (<date> - <date>).<<days¦seconds¦total_seconds()>>",
        "bool": f"<date> {COMPARISON} <date>",
    },
    "yaml": {
        "str": "<any> | <<to_json¦to_nice_json¦tojson¦to_yaml¦to_nice_yaml¦to_json(sort_keys=true)¦to_nice_yaml(indent=2)>>",
        "any": "<any> | to_json | from_json ; <any> | to_yaml | from_yaml ; <str> | from_yaml",
    },
}

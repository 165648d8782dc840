"""What renders templates."""
from __main__ import Templar  # noqa: F401


class TrustedText(str):
    """A string that a plugin has marked as a template."""


def trust_as_template(value):
    return TrustedText(value) if isinstance(value, str) else value


def is_trusted_as_template(value):
    return isinstance(value, str)


def generate_ansible_template_vars(path, fullpath=None, dest_path=None):
    return {'template_path': path, 'template_fullpath': fullpath or path, 'template_destpath': dest_path}

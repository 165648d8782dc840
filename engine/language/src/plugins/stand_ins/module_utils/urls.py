"""Requests to web servers."""
import base64
import http.client
import ssl
import urllib.error
import urllib.parse
import urllib.request


def url_argument_spec():
    return dict(url=dict(type='str'), force=dict(type='bool', default=False), http_agent=dict(type='str', default='ansible-httpget'),
                use_proxy=dict(type='bool', default=True), validate_certs=dict(type='bool', default=True), url_username=dict(type='str'),
                url_password=dict(type='str', no_log=True), force_basic_auth=dict(type='bool', default=False),
                client_cert=dict(type='path'), client_key=dict(type='path'), use_gssapi=dict(type='bool', default=False))


def mask_url(url: str) -> str:
    """Returns the URL with its user name and password masked."""
    parts = urllib.parse.urlsplit(url)
    credentials, _, host = parts.netloc.rpartition('@')
    if not credentials:
        return url
    return parts._replace(netloc=('****:****@' if ':' in credentials else '****@') + host).geturl()


def is_fetch_success(info: dict, additional_codes: 'list | None' = None) -> bool:
    """Returns true if the `info` of `fetch_url` reports success. Only HTTP has status codes."""
    status = info.get('status')
    if urllib.parse.urlsplit(info.get('url', '')).scheme in ('file', 'ftp'):
        return status is None
    return status == 200 or status in (additional_codes or [])


def open_url(url, data=None, headers=None, method=None, use_proxy=True, force=False, last_mod_time=None, timeout=10, validate_certs=True,
             url_username=None, url_password=None, http_agent=None, force_basic_auth=False, client_cert=None, client_key=None, **others):
    headers = dict(headers or {})
    if http_agent:
        headers.setdefault('User-agent', http_agent)
    if url_username:
        login = ('%s:%s' % (url_username, url_password or '')).encode()
        headers['Authorization'] = 'Basic ' + base64.b64encode(login).decode()
    context = ssl.create_default_context()
    if not validate_certs:
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    if client_cert:
        context.load_cert_chain(client_cert, client_key)
    data = data.encode() if isinstance(data, str) else data
    handlers = [urllib.request.HTTPSHandler(context=context)] + ([] if use_proxy else [urllib.request.ProxyHandler({})])
    request = urllib.request.Request(url, data=data, headers=headers, method=method)
    return urllib.request.build_opener(*handlers).open(request, timeout=timeout)


def fetch_url(module, url, data=None, headers=None, method=None, use_proxy=None, force=False, last_mod_time=None, timeout=10, **others):
    """The response, or none, and what became of the request."""
    wanted = {name: module.params.get(name) for name in ('url_username', 'url_password', 'http_agent', 'client_cert', 'client_key')}
    wanted['validate_certs'] = module.params.get('validate_certs', True)
    proxied = module.params.get('use_proxy', True) if use_proxy is None else use_proxy
    try:
        response = open_url(url, data, headers, method, use_proxy=proxied, timeout=timeout, **wanted)
    except urllib.error.HTTPError as error:
        about = {name.lower(): value for name, value in error.headers.items()}
        return error, dict(about, url=error.url, status=error.code, msg='HTTP Error %s: %s' % (error.code, error.reason), body=error.read())
    except (OSError, http.client.HTTPException, ValueError) as error:
        return None, dict(url=url, status=-1, msg='Request failed: %s' % error)
    about = {name.lower(): value for name, value in response.headers.items()}
    about.update(url=response.geturl(), status=response.getcode(), msg='OK (%s bytes)' % response.headers.get('Content-Length', 'unknown'))
    return response, about

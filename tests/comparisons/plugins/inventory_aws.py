"""Amazon EC2 and RDS, with STS and single sign-on."""

from __future__ import annotations

import hashlib
import json
from typing import Any
from urllib.parse import parse_qsl

from common import SHARED_OPTIONS, cached, constructed, switched
from spec import HOME, URL, Plugin, Request, Response, Sample

REGIONS = {"eu-west-1": ["web", "db"], "us-west-2": ["far"]}
DENIED_REGION = "ap-east-1"


def instance(name: str, region: str) -> str:
    tags = f"<item><key>Name</key><value>{name}</value></item><item><key>app:tier</key><value>a-b:c</value></item>"
    return (
        f"<item><reservationId>r-{name}</reservationId><ownerId>1</ownerId><instancesSet><item><instanceId>i-{name}</instanceId>"
        f"<privateDnsName>{name}</privateDnsName><dnsName/><placement><availabilityZone>{region}a</availabilityZone></placement>"
        f"<tagSet>{tags}</tagSet></item></instancesSet></item>"
    )


def database(kind: str, name: str, region: str) -> str:
    status = "stopped" if name == "db" else "available"
    details = f"<DBInstanceStatus>{status}</DBInstanceStatus><AvailabilityZone>{region}a</AvailabilityZone>"
    if kind == "DBCluster":
        name = f"{name}-cluster"
        details = f"<Status>{status}</Status><AvailabilityZones><AvailabilityZone>{region}a</AvailabilityZone></AvailabilityZones>"
    return f"<{kind}><{kind}Identifier>{name}</{kind}Identifier><{kind}Arn>arn:{name}</{kind}Arn>{details}</{kind}>"


def single_sign_on(request: Request) -> Any:
    if request.path == "/token":
        if json.loads(request.body) != {"grantType": "refresh_token", "clientId": "c", "clientSecret": "s", "refreshToken": "r1"}:
            return Response({"error": "invalid_grant"}, 400)
        return {"accessToken": "fresh", "expiresIn": 3600, "refreshToken": "r2"}
    if request.headers["x-amz-sso_bearer_token"] != "fresh":
        return Response({"message": "Session token not found or invalid"}, 401)
    return {"roleCredentials": {"accessKeyId": "SSO", "secretAccessKey": "s", "sessionToken": "t", "expiration": 4102444800000}}


def serve(request: Request) -> Any:
    if request.path.startswith("/latest/"):
        return Response("", 404)
    if request.path != "/":
        return single_sign_on(request)
    form = dict(parse_qsl(request.body))
    action = form["Action"]
    if action.startswith("AssumeRole"):
        keys = f"<AccessKeyId>{action}</AccessKeyId><SecretAccessKey>s</SecretAccessKey><SessionToken>t</SessionToken>"
        body = f"<Credentials>{keys}<Expiration>2099-01-01T00:00:00Z</Expiration></Credentials>"
        return f"<{action}Response><{action}Result>{body}</{action}Result></{action}Response>"
    region, service = request.headers["Authorization"].split("/")[2:4]
    if region == DENIED_REGION:
        if service == "ec2":
            return Response("<Response><Errors><Error><Code>UnauthorizedOperation</Code></Error></Errors></Response>", 403)
        return Response("<ErrorResponse><Error><Code>AccessDenied</Code></Error></ErrorResponse>", 403)
    wanted = [value for name, value in form.items() if ".Value." in name and value in ("web", "db")]
    names = [name for name in REGIONS.get(region, []) if name in (wanted or [name])]
    if action == "DescribeRegions":
        body = f"<regionInfo>{''.join(f'<item><regionName>{name}</regionName></item>' for name in REGIONS)}</regionInfo>"
    elif action == "DescribeInstances":
        body = f"<reservationSet>{''.join(instance(name, region) for name in names)}</reservationSet>"
    elif action == "ListTagsForResource":
        body = f"<{action}Result><TagList/></{action}Result>"
    else:
        kind = action[len("Describe") : -1]
        body = f"<{action}Result><{kind}s>{''.join(database(kind, name, region) for name in names)}</{kind}s></{action}Result>"
    return f"<{action}Response>{body}</{action}Response>"


CONFIG = """
[profile staging]
aws_access_key_id = STAGING
aws_secret_access_key = s
region = us-west-2
[profile production]
aws_access_key_id = PRODUCTION
aws_secret_access_key = s
[profile console]
login_session = arn:aws:iam::1:user/ann
[profile sso]
sso_session = firm
sso_account_id = 111111111111
sso_role_name = reader
[sso-session firm]
sso_start_url = https://start.example.org/
sso_region = eu-west-1
"""
LOGIN_FILE = f".aws/sso/cache/{hashlib.sha1(b'firm').hexdigest()}.json"
NO_KEYS = {"access_key": None, "secret_key": None}
ROLE = "arn:aws:iam::111111111111:role/reader"


def expired_login(refresh_token: str, **sample: Any) -> Sample:
    login = {"accessToken": "old", "expiresAt": "2020-01-01T00:00:00Z", "registrationExpiresAt": "2099-01-01T00:00:00Z"}
    login.update(clientId="c", clientSecret="s", refreshToken=refresh_token)
    return Sample(options={**NO_KEYS, "profile": "sso"}, files={LOGIN_FILE: json.dumps(login)}, **sample)


def plugin(name: str, variable: str, samples: dict[str, Any], **more: Any) -> Plugin:
    regions = [*REGIONS, DENIED_REGION, "us-east-1"]
    host_names = [f"{service}.{region}.amazonaws.com" for service in ("ec2", "rds", "sts", "oidc", "portal.sso") for region in regions]
    return Plugin(
        "inventory",
        f"amazon.aws.{name}",
        file_name=f"{name}.yml",
        options={"access_key": "A", "secret_key": "B", "regions": ["eu-west-1"]},
        files={".aws/config": CONFIG},
        serve=serve,
        host_names=[*host_names, "sts.amazonaws.com", "rds.amazonaws.com", "sts.cn-north-1.amazonaws.com.cn", "ec2.cn-north-1.amazonaws.com.cn"],
        shared=SHARED_OPTIONS,
        undocumented_env={"region": ["AWS_DEFAULT_REGION"]},
        samples={
            **constructed(variable),
            **cached(),
            "access_key": Sample("OTHER", shows=["Credential=OTHER"]),
            "assume_role_arn": Sample(ROLE, shows=["Credential=AssumeRole"]),
            "endpoint_url": (URL, Sample(URL, options={"assume_role_arn": ROLE, "region": "eu-west-1"}, hides=["amazonaws.com"])),
            "hostvars_prefix": "x_",
            "hostvars_suffix": "_x",
            "profile": Sample("staging", options=NO_KEYS, shows=["Credential=STAGING"]),
            "region": Sample("us-west-2", options={"assume_role_arn": ROLE}, shows=["sts.us-west-2"]),
            "regions": (["us-west-2"], Sample(["eu-west-1", DENIED_REGION], fails=True)),
            "secret_key": "C",
            "session_token": Sample("T", shows=["x-amz-security-token: T"]),
            "strict_permissions": Sample(False, options={"regions": ["eu-west-1", DENIED_REGION]}, shows=["a region is skipped"]),
            **samples,
        },
        **more,
    )


EC2 = plugin(
    "aws_ec2",
    "instance_id",
    {
        "allow_duplicated_hosts": Sample(True, options={"hostnames": ["tag:Name", "instance-id"]}, hosts=["db", "i-db", "i-web", "web"]),
        "exclude_filters": Sample([{"tag:Name": "db"}], hosts=["web"]),
        "filters": Sample({"tag:Name": "db"}, hosts=["db"]),
        "hostnames": (
            Sample([{"name": "tag:Name", "prefix": "instance-id", "separator": "."}], hosts=["i-db.db", "i-web.web"]),
            Sample(["tag:app:tier"], hosts=["a_b_c"]),
        ),
        "include_filters": Sample([{"tag:Name": "web"}], hosts=["web"]),
        "use_contrib_script_compatible_ec2_tag_keys": Sample(True, shows=["ec2_tag_Name"]),
        "use_contrib_script_compatible_sanitization": Sample(True, options={"keyed_groups": [{"key": "instance_id"}]}, shows=["_i-web"]),
    },
    refused={"route53_enabled": True, "use_ssm_inventory": True},
    no_effect=dict.fromkeys(["route53_excluded_zones", "route53_hostnames"], "applies only with `route53_enabled`"),
    scenarios={
        "an expired SSO token is refreshed and saved": expired_login(
            "r1", reads=[LOGIN_FILE], shows=["https://oidc.eu-west-1", "Credential=SSO", '"refreshToken":"r2"']
        ),
        "a revoked SSO login is explained": expired_login("revoked", fails=True, shows=["invalid_grant", "aws sso login"]),
        "STS is in the profile's region": Sample(
            options={**NO_KEYS, "profile": "staging", "assume_role_arn": ROLE}, shows=["https://sts.us-west-2"]
        ),
        "STS is in the partition of `regions`": Sample(
            options={"assume_role_arn": ROLE, "regions": ["cn-north-1"]},
            shows=["https://sts.cn-north-1.amazonaws.com.cn"],
            differs="the original uses the global endpoint",
        ),
        "a web identity precedes the default profile": Sample(
            options=NO_KEYS,
            env={"AWS_WEB_IDENTITY_TOKEN_FILE": f"{HOME}/jwt", "AWS_ROLE_ARN": ROLE},
            files={"jwt": "a.b.c", ".aws/credentials": "[default]\naws_access_key_id = D\naws_secret_access_key = s\n"},
            shows=["Credential=AssumeRoleWithWebIdentity"],
        ),
        "keys and a profile in the environment conflict": Sample(
            options=NO_KEYS,
            env={"AWS_PROFILE": "staging", "AWS_ACCESS_KEY_ID": "A", "AWS_SECRET_ACCESS_KEY": "B"},
            fails=True,
            shows=["mutually exclusive"],
        ),
        "`login_session` is refused": Sample(options={**NO_KEYS, "profile": "console"}, fails=True, shows=["`login_session`"]),
        "another profile misses the cache": switched(
            {"AWS_PROFILE": "staging"}, options=NO_KEYS, previous_env={"AWS_PROFILE": "production"}, shows=["Credential=STAGING"]
        ),
        "all regions are listed": Sample(options={"regions": None}, hosts=["db", "far", "web"]),
    },
)

RDS = plugin(
    "aws_rds",
    "db_instance_identifier",
    {
        "filters": (Sample({"db-instance-id": "db"}, hosts=[]), Sample(["db"], fails=True)),
        "include_clusters": Sample(True, hosts=["web", "web-cluster"]),
        "statuses": (Sample(["stopped"], hosts=["db"]), Sample([], hosts=[])),
    },
)

PLUGINS = [EC2, RDS]

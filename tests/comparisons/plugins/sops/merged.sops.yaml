#ENC[AES256_GCM,data:WGcF/PHx5VCJoduF0C8=,iv:CUw7ibPQIzIEBQHBvy7B0KYEocXPvkLWUeY3dmbLMRQ=,tag:x3pRabFJpbfK4eerIHMv+g==,type:comment]
defaults:
    user: ENC[AES256_GCM,data:vExbmQ==,iv:WF4tXKalPuI0lAIdSIyOTuZqfXuPBs7LFjTTp91I+nw=,tag:hCMKJsLafZc47eTghkjyfg==,type:str]
    port: ENC[AES256_GCM,data:qCY8Uw==,iv:M2kZ7LDzTct0Ituc8u5adrE6VA2KjlikwF15ybHLC4M=,tag:kBTcr6L9SrzO+o1mX409kA==,type:int]
database:
    !!merge <<:
        user: ENC[AES256_GCM,data:cguxwg==,iv:0ZLSD6T7ZUcim730lbsIvJ7qjYeHJxrL/rD02ujc6vg=,tag:Q4VYfdoSzVMt0fxtbu46yQ==,type:str]
        port: ENC[AES256_GCM,data:ZkVlZw==,iv:XpJAYl2BR6YbJNAMDYBjSMScHBfAQvsOeW5RKhOQjWo=,tag:ogQh3+ZqUhW6BHL8g0ewpA==,type:int]
    port: ENC[AES256_GCM,data:WvIf2g==,iv:bWKqVI1VGrhiPKRF/mKPuTLqJL948krhEBVtBvdt89M=,tag:ETPhZBtYV7PfBn7JQfuLvA==,type:int]
accounts:
    - ENC[AES256_GCM,data:/3Ww,iv:VDstHLjIzGdJx4Z9QvRgSRd3WKxD0TT0Qn7/wNA3zgY=,tag:RmHC/tw/xHCjyg5IOJbGYQ==,type:str]
    - ENC[AES256_GCM,data:haucFpBOoEn3Ra5GVw==,iv:jy2+1tGWT4tFT4qDa5aoHiMNGrU7A9r9ciP41+pKf3s=,tag:hEeVCRXImXHs6wLNs86rJQ==,type:comment]
    - ENC[AES256_GCM,data:DcaE,iv:sfxEbje/J7a3vUWLH0SOtWpoq8syRm3bCNH2agqbjjU=,tag:N5m3g1mrsZowg5PhTaywyg==,type:str]
limits_unencrypted:
    !!merge <<:
        user: shop
        port: 5432
    huge: 1e+21
    answer: "yes"
sops:
    age:
        - enc: |
            -----BEGIN AGE ENCRYPTED FILE-----
            YWdlLWVuY3J5cHRpb24ub3JnL3YxCi0+IFgyNTUxOSAydDUrT2NnZnFERUROZDZQ
            cWhlaGN1K2xpcUxNY1BDT2g3VnV5STlZcnpBCnYzd0VRMjVKOEF0cUZtVnVLNUVn
            elZSbFY3bFdJVmdoUHh2WkJQRlFsMU0KLS0tIHlIZVYyQjJIWUtLQzZMbGQrWmU1
            cVJ4UnBUdTMxcTExTU12RllVSTAvM1kKU8RRmfsP6z1w+HJI+llI1dKsRHUJQgss
            J+gJhdHi3ULmYxhUBM/6ITLFE3wfdFR5A387vgnOQr/vrryDyYbuTA==
            -----END AGE ENCRYPTED FILE-----
          recipient: age1823x5d5y58csa2y4fdfctr6ta9fcf2gjktsnwgcw9djmkt4vmqxqwu6npk
    lastmodified: "2026-12-27T19:45:13Z"
    mac: ENC[AES256_GCM,data:MZGeB7oyxxdzMf+1WKv9qX8IEO8w2N7oz/VJSaQkEPzlBZKaJVppV5oIjVQkJ3bGTXAWqO7hx/XjcTCt7I/YOL9G2D/h2gQhTjMoXqX+qViG/86lc5fVXDWO2KXHGhcGML53UZfvKJojXoBMkn5rW3daLJzkMHeDswbTWjdLVIk=,iv:oIUb84505P9ArmmAZsAhDYBxhJBxNETIRumRaHGhY+E=,tag:00W6pycoLlBPDLgP6yAUsA==,type:str]
    unencrypted_suffix: _unencrypted
    version: 3.13.1

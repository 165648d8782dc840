a: ENC[AES256_GCM,data:BQ==,iv:WktgtjK0QwCVmMjPot3C2EFypwAgEZArQEXFqgf+zwc=,tag:uAEX9BKrdjn3Nv0RQWyDYA==,type:int]
sops:
    age:
        - enc: |
            -----BEGIN AGE ENCRYPTED FILE-----
            YWdlLWVuY3J5cHRpb24ub3JnL3YxCi0+IFgyNTUxOSBHTktnRm1GeStyWTk4dmtz
            NzhCOC93d29DRE9vVjVwam5sdlVLLzV6d253CjMrUDZISmY5STdNMks4SlhGM0NS
            aHNXd3dDTDRCdlJxUlgyeXV5dXlhSlUKLS0tIDY1VzFNQ21JWW1JRHV5TFhmWGFj
            TTBaR082bzJDQXNVa3RDc3cxS0pZZ00KFMhfgZC04bYppsEqrHl60ysi5I7UCJsi
            MKM6DrDfE6hKNe7wX/J/xyZRPDxlTIfUNuq9ICeNdd2VbvubTXhM+w==
            -----END AGE ENCRYPTED FILE-----
          recipient: age1823x5d5y58csa2y4fdfctr6ta9fcf2gjktsnwgcw9djmkt4vmqxqwu6npk
    lastmodified: "2026-12-27T19:45:13Z"
    mac: ENC[AES256_GCM,data:rINTkJbvvyLGNiGwuJmqtV2aFcdw6al0H0OkaSspUDH1ogofsY5vMVG67pzuVn3K9sIVZ0nghuENDFsFnJ5Za7JwK2EDjr1R3StKoN67JOaaMIRY3UjqkCY2NN5avGWDvHzWbpFHI4doTZU9vhUsmkAHGb6FymAlaQF3Tj20Nxs=,iv:pk72t9lR80xLQ31I7kt6Bp22gn3wvlu7ybqAxdxyEgM=,tag:Ta1KzBRn8e2Uhb9P4PYcQQ==,type:str]
    unencrypted_suffix: _unencrypted
    version: 3.13.1
---
b:
    - ENC[AES256_GCM,data:qw==,iv:URZUhgMMYi8Rz1D2CRr9yUSvuca6q6wfozfoqP8gp5Q=,tag:Rpp3LGp1DWkdO5Ta1ejO4A==,type:str]
sops:
    age:
        - enc: |
            -----BEGIN AGE ENCRYPTED FILE-----
            YWdlLWVuY3J5cHRpb24ub3JnL3YxCi0+IFgyNTUxOSBHTktnRm1GeStyWTk4dmtz
            NzhCOC93d29DRE9vVjVwam5sdlVLLzV6d253CjMrUDZISmY5STdNMks4SlhGM0NS
            aHNXd3dDTDRCdlJxUlgyeXV5dXlhSlUKLS0tIDY1VzFNQ21JWW1JRHV5TFhmWGFj
            TTBaR082bzJDQXNVa3RDc3cxS0pZZ00KFMhfgZC04bYppsEqrHl60ysi5I7UCJsi
            MKM6DrDfE6hKNe7wX/J/xyZRPDxlTIfUNuq9ICeNdd2VbvubTXhM+w==
            -----END AGE ENCRYPTED FILE-----
          recipient: age1823x5d5y58csa2y4fdfctr6ta9fcf2gjktsnwgcw9djmkt4vmqxqwu6npk
    lastmodified: "2026-12-27T19:45:13Z"
    mac: ENC[AES256_GCM,data:rINTkJbvvyLGNiGwuJmqtV2aFcdw6al0H0OkaSspUDH1ogofsY5vMVG67pzuVn3K9sIVZ0nghuENDFsFnJ5Za7JwK2EDjr1R3StKoN67JOaaMIRY3UjqkCY2NN5avGWDvHzWbpFHI4doTZU9vhUsmkAHGb6FymAlaQF3Tj20Nxs=,iv:pk72t9lR80xLQ31I7kt6Bp22gn3wvlu7ybqAxdxyEgM=,tag:Ta1KzBRn8e2Uhb9P4PYcQQ==,type:str]
    unencrypted_suffix: _unencrypted
    version: 3.13.1

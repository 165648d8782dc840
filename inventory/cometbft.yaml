# Four CometBFT validators. Set their addresses, and take the release's URL and checksum from github.com/cometbft/cometbft/releases.
#   engine apply -i inventory/cometbft.yaml -e cometbft_url=URL -e cometbft_checksum=sha256:HEX
cometbft:
  vars:
    ansible_user: admin
    cometbft_chain: shop-1
  hosts:
    cometbft-0:
      ansible_host: 203.0.113.10
      private_ip: 10.0.0.10
    cometbft-1:
      ansible_host: 203.0.113.11
      private_ip: 10.0.0.11
    cometbft-2:
      ansible_host: 203.0.113.12
      private_ip: 10.0.0.12
    cometbft-3:
      ansible_host: 203.0.113.13
      private_ip: 10.0.0.13

# Any other host of the group above follows the chain without voting.
cometbft_validators:
  hosts:
    cometbft-[0:3]:

port: 8080
names: [a, b]
url: "http://{{ inventory_hostname }}:{{ port }}"

# Twenty tasks with modules that are written in Python and are not built into any of the tools.
- hosts: all
  gather_facts: false
  tasks:
    - community.general.cronvar: {name: SHOP_1, value: "1"}
    - community.general.read_csv: {path: /etc/passwd, delimiter: ":", fieldnames: [name, password, uid, gid, comment, home, shell]}
    - community.general.cronvar: {name: SHOP_2, value: "2"}
    - community.general.read_csv: {path: /etc/passwd, delimiter: ":", fieldnames: [name, password, uid, gid, comment, home, shell]}
    - community.general.cronvar: {name: SHOP_3, value: "3"}
    - community.general.read_csv: {path: /etc/passwd, delimiter: ":", fieldnames: [name, password, uid, gid, comment, home, shell]}
    - community.general.cronvar: {name: SHOP_4, value: "4"}
    - community.general.read_csv: {path: /etc/passwd, delimiter: ":", fieldnames: [name, password, uid, gid, comment, home, shell]}
    - community.general.cronvar: {name: SHOP_5, value: "5"}
    - community.general.read_csv: {path: /etc/passwd, delimiter: ":", fieldnames: [name, password, uid, gid, comment, home, shell]}
    - community.general.cronvar: {name: SHOP_6, value: "6"}
    - community.general.read_csv: {path: /etc/passwd, delimiter: ":", fieldnames: [name, password, uid, gid, comment, home, shell]}
    - community.general.cronvar: {name: SHOP_7, value: "7"}
    - community.general.read_csv: {path: /etc/passwd, delimiter: ":", fieldnames: [name, password, uid, gid, comment, home, shell]}
    - community.general.cronvar: {name: SHOP_8, value: "8"}
    - community.general.read_csv: {path: /etc/passwd, delimiter: ":", fieldnames: [name, password, uid, gid, comment, home, shell]}
    - community.general.cronvar: {name: SHOP_9, value: "9"}
    - community.general.read_csv: {path: /etc/passwd, delimiter: ":", fieldnames: [name, password, uid, gid, comment, home, shell]}
    - community.general.cronvar: {name: SHOP_10, value: "10"}
    - community.general.read_csv: {path: /etc/passwd, delimiter: ":", fieldnames: [name, password, uid, gid, comment, home, shell]}

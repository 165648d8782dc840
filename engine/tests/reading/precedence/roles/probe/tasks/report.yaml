- vars:
    up_to_16: level 16
    up_to_17: level 16
    up_to_18: level 16
    up_to_19: level 16
    up_to_20: level 16
    up_to_21: level 16
    up_to_22: level 16
  block:
    - name: Report
      vars:
        up_to_17: level 17
        up_to_18: level 17
        up_to_19: level 17
        up_to_20: level 17
        up_to_21: level 17
        up_to_22: level 17
      debug:
        msg:
          ansible_user: "{{ ansible_user }}"
          ansible_private_key_file: "{{ ansible_private_key_file }}"
          up_to_3: "{{ up_to_3 }}"
          up_to_4: "{{ up_to_4 }}"
          up_to_5: "{{ up_to_5 }}"
          up_to_6: "{{ up_to_6 }}"
          up_to_7: "{{ up_to_7 }}"
          up_to_8: "{{ up_to_8 }}"
          up_to_9: "{{ up_to_9 }}"
          up_to_10: "{{ up_to_10 }}"
          up_to_11: "{{ up_to_11 }}"
          up_to_12: "{{ up_to_12 }}"
          up_to_13: "{{ up_to_13 }}"
          up_to_14: "{{ up_to_14 }}"
          up_to_15: "{{ up_to_15 }}"
          up_to_16: "{{ up_to_16 }}"
          up_to_17: "{{ up_to_17 }}"
          up_to_18: "{{ up_to_18 }}"
          up_to_19: "{{ up_to_19 }}"
          up_to_20: "{{ up_to_20 }}"
          up_to_21: "{{ up_to_21 }}"
          up_to_22: "{{ up_to_22 }}"

web:
  vars:
    up_to_3: level 3
    up_to_4: level 3
    up_to_5: level 3
    up_to_6: level 3
    up_to_7: level 3
    up_to_8: level 3
    up_to_9: level 3
    up_to_10: level 3
    up_to_11: level 3
    up_to_12: level 3
    up_to_13: level 3
    up_to_14: level 3
    up_to_15: level 3
    up_to_16: level 3
    up_to_17: level 3
    up_to_18: level 3
    up_to_19: level 3
    up_to_20: level 3
    up_to_21: level 3
    up_to_22: level 3
  hosts:
    localhost:
      up_to_8: level 8
      up_to_9: level 8
      up_to_10: level 8
      up_to_11: level 8
      up_to_12: level 8
      up_to_13: level 8
      up_to_14: level 8
      up_to_15: level 8
      up_to_16: level 8
      up_to_17: level 8
      up_to_18: level 8
      up_to_19: level 8
      up_to_20: level 8
      up_to_21: level 8
      up_to_22: level 8

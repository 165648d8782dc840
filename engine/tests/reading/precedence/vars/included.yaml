up_to_18: level 18
up_to_19: level 18
up_to_20: level 18
up_to_21: level 18
up_to_22: level 18

up_to_15: level 15
up_to_16: level 15
up_to_17: level 15
up_to_18: level 15
up_to_19: level 15
up_to_20: level 15
up_to_21: level 15
up_to_22: level 15

up_to_22: level 22

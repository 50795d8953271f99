# Like iso1987-bcd, with currency codes as three characters, as is usual on BCD links.
# A starting point, not certified by anybody: compare it with your core's specification, and run "netbank core check".
extends: iso1987-bcd

fields:
  49: an 3
  50: an 3
  51: an 3

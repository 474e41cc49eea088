#!/bin/bash
# Page batch: an array exits as its lowest failed index, and a retry runs only the failed indexes.
. "$LIBRARY"

mkdir -m 777 out
exits 2 mesoctl job run render --array 1-3 -e "OUT=$PWD/out" -- \
  'i=$MESOCTL_ARRAY_INDEX; [ $i = 1 ] || [ -e $OUT/fixed ] || exit $i; echo $i/$MESOCTL_ARRAY_COUNT >>$OUT/frames'
touch out/fixed
mesoctl job retry render --detach
prints $'1/3\n2/3\n3/3' mesoctl job run merge --after render -- sort "$PWD/out/frames"

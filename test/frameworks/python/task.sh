# The task of the other programs in this folder. It runs until the test creates the file "finish".
cd "$(dirname "$0")" || exit
echo "output of the task"
mktemp started-XXXXXX
until [ -e finish ]; do sleep 1; done

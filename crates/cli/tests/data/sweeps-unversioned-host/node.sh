# A faulty `unique-ids` node that returns the same ID for every request. Requires only a POSIX shell.
while read -r line; do
    rest=${line#*\"src\":\"} && client=${rest%%\"*}
    rest=${line#*\"dest\":\"} && node_id=${rest%%\"*}
    rest=${line#*\"msg_id\":} && msg_id=${rest%%[!0-9]*}
    case $line in
        *'"init"'*) response='"type":"init_ok"' ;;
        *) response='"type":"generate_ok","id":7' ;;
    esac
    echo "answers $client" >&2
    printf '{"src":"%s","dest":"%s","body":{%s,"in_reply_to":%s}}\n' "$node_id" "$client" "$response" "$msg_id"
done

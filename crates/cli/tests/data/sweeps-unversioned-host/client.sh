echo
sleep "$ANACHRON_DURATION"
printf '{"process":0,"type":"%s","f":"write","value":1}\n' invoke ok

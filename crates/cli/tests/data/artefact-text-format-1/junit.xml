<?xml version="1.0" encoding="UTF-8"?>
<testsuites name="anachron catalogue" tests="3" failures="0" errors="0">
  <testsuite name="lost-acked-write-on-failover" file="scenarios/lost-acked-write-on-failover.json" tests="3" failures="0" errors="0" skipped="0">
    <testcase name="asynchronous" classname="lost-acked-write-on-failover"/>
    <testcase name="semi-synchronous" classname="lost-acked-write-on-failover"/>
    <testcase name="raft" classname="lost-acked-write-on-failover"/>
  </testsuite>
</testsuites>

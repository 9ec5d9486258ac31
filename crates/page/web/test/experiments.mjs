// The experiment that the playground suggests for each preset, as steps for `User.perform`.

const ISOLATE = "cut n1 n2; cut n1 n3";
const HEAL = "heal n1 n2; heal n1 n3";
const CROSSED = "pause n1; txn n1 r x, w y 1; txn n1 r y, w x 1; resume n1";
const STALLED =
  "append w1; back w1 receives .* from resource(?!.*sends); pause w1; append w2; until Bob learns; resume w1";
const ERASED = `${STALLED}; until although w1's lease has expired; read w2; see Not linearizable`;

export const EXPERIMENTS = {
  asynchronous: `${ISOLATE}; write n1; promote n2; read n2; see Not linearizable! Ann read X=0`,
  "follower-reads": "write n1; read n3; see Not linearizable! Ann read X=0",
  "automatic-failover": `${ISOLATE}; write n1; until becomes leader; ${HEAL}; until ^n1 discards the acknowledged “write 1”`,
  "semi-synchronous": "cut n1 n2; write n1; promote n2; read n2; see Not linearizable! Ann read X=0",
  synchronous: "crash n3; write n1; until Ann gives up(?!.*still waiting)",
  "in-sync-replicas":
    "crash n2; until n1 takes the in-sync replicas to be \\W?n1(?!,); write n1; see Ann learns .* 1 is written",
  "multi-leader": "ahead n1; write n1; write n2; until discards the acknowledged “write 2” in favour of 1",
  lamport: "write n1; read n1; see reads 1; read n2; see Not linearizable! Ann read X=0",
  "version-vectors": `${ISOLATE}; write n1; write n2; until n2 to n1 is lost; ${HEAL}; until keeps . and . as siblings`,
  quorums: `${ISOLATE}; write n1; heal n1 n2; read n1; see reads 1; read n3; see Not linearizable! Bob read X=0`,
  abd: "cut n1 n3; write n1; read n3; see reads 1",
  "broadcast-local-reads": "cut n1 n3; write n1; read n3; see Not linearizable! Ann read X=0",
  broadcast: "write n1; read n3; see reads 1",
  chain: "crash n1; until n2 becomes head",
  craq: "cut n1 n2; read n1; see reads 0; write n1; read n1; see Bob (is|are) still waiting",
  raft: "cut n1 n2; write n1; crash n1; promote n2; until ^n3 refuses to vote for n2, because its log is newer",
  "raft-leader-reads": `${ISOLATE}; promote n2; until n2 becomes leader; write n2; read n1; see Not linearizable! Ann read X=0`,
  "multi-paxos": "write n1; crash n1; until becomes leader in ballot 2",
  viewstamped: "write n1; crash n1; until n2 becomes primary in view",
  "snapshot-isolation": `${CROSSED}; until Not linearizable`,
  serializable: `${CROSSED}; until Bob .*reads y ?= ?1`,
  lease: ERASED,
  "fencing-tokens": `${STALLED}; until rejects the write from w1, whose token`,
  redlock: ERASED,
};

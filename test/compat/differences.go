package main

// differences are all known ones, by file. What an error explains by itself is in
// unbuilt.go.
var differences = []difference{
	// Memory is Go's.
	{file: "unit/lazyfree", test: "UNLINK can reclaim memory in background", reason: noThread},
	{file: "unit/lazyfree", test: "FLUSHDB ASYNC can reclaim memory in background", reason: noThread},
	{file: "unit/lazyfree", test: "lazy free a stream with all types of metadata", reason: noThread},
	{file: "unit/lazyfree", test: "lazy free a stream with deleted cgroup", reason: noThread},
	{file: "unit/latency-monitor", test: "LATENCY of expire events are correctly collected", reason: "Expiring a set of a million members takes less than the 20 ms that the test expects"},
	{file: "unit/type/incr", test: "INCR uses shared objects in the 0-9999 range", reason: "Keys share no values, so OBJECT REFCOUNT is always 1"},
	{file: "unit/type/string", test: "trim on SET with big value", reason: "The test runs only with jemalloc"},
	{file: "unit/querybuf", test: "query buffer resized correctly", reason: "The query buffer starts at 1 KiB, and at 16 KiB in Redis"},
	{file: "unit/querybuf", test: "query buffer resized correctly when not idle", reason: "A large query buffer is released as soon as its command has run"},
	{file: "unit/replybufsize", test: "verify reply buffer limits", reason: "Replies use pooled memory, so a connection has no reply buffer to resize"},

	{file: "unit/auth", test: "For unauthenticated clients output buffer is limited", skip: true, reason: "An unauthenticated client is disconnected at 16 KiB of unread replies, and at 1 KiB in Redis"},

	// Files and parameters that are not there.
	{file: "unit/introspection", test: "CONFIG GET hidden configs", reason: noFiles},

	// What COMMAND says of commands that are not built.
	{file: "unit/introspection-2", test: "COMMAND LIST FILTERBY PATTERN - list all commands/subcommands", needs: "cluster"},

	// What users may be allowed of commands that are not there.
	{file: "unit/acl-v2", test: "Test various odd commands for key permissions", reason: "The test checks permissions for MIGRATE. " + noMigrate},

	// What scripts and functions do.
	{file: "unit/tracking", test: "Tracking only occurs for scripts when a command calls a read-only command", skip: true, reason: "As in later Redis versions, client tracking follows the keys that a script reads, not those that it declares"},
	{file: "unit/scripting", test: "not enough good replicas", reason: "min-replicas-to-write has no effect, because every write waits for the etcd quorum"},
	{file: "unit/functions", test: "FUNCTION - test debug reload different options", reason: reloadPlain},
	{file: "unit/functions", test: "FUNCTION - test debug reload with nosave and noflush", reason: reloadPlain},

	// What Redis 7.2 answers, and 7.0 otherwise.
	{file: "unit/scripting", test: "EVAL - Scripts can't run blpop command", reason: laterScripts},
	{file: "unit/scripting", test: "EVAL - Scripts can't run brpop command", reason: laterScripts},
	{file: "unit/scripting", test: "EVAL - Scripts can't run brpoplpush command", reason: laterScripts},
	{file: "unit/scripting", test: "EVAL - Scripts can't run blmove command", reason: laterScripts},
	{file: "unit/scripting", test: "EVAL - Scripts can't run bzpopmin command", reason: laterScripts},
	{file: "unit/scripting", test: "EVAL - Scripts can't run bzpopmax command", reason: laterScripts},
	{file: "unit/scripting", test: "EVAL - Scripts can't run XREAD and XREADGROUP with BLOCK option", reason: laterScripts},
	{file: "unit/type/zset", test: "ZSCORE - listpack", reason: laterDoubles},
	{file: "unit/type/zset", test: "ZSCORE - skiplist", reason: laterDoubles},
	{file: "unit/type/zset", test: "ZMSCORE - listpack", reason: laterDoubles},
	{file: "unit/type/zset", test: "ZMSCORE - skiplist", reason: laterDoubles},
	{file: "unit/type/zset", test: "ZSCORE after a DEBUG RELOAD - listpack", reason: laterDoubles},
	{file: "unit/type/zset", test: "ZSCORE after a DEBUG RELOAD - skiplist", reason: laterDoubles},
	{file: "unit/acl", test: "ACLs set can include subcommands, if already full command exists", reason: "Since Redis 7.2, a user's description keeps redundant rules"},
	{file: "unit/type/stream-cgroups", test: "Blocking XREADGROUP: key deleted", reason: laterXReadGroup},
	{file: "unit/type/stream-cgroups", test: "Blocking XREADGROUP: key type changed with SET", reason: laterXReadGroup},
	{file: "unit/type/stream-cgroups", test: "Blocking XREADGROUP: key type changed with transaction", reason: laterXReadGroup},
	{file: "unit/type/stream-cgroups", test: "Blocking XREADGROUP: flushed DB", reason: laterXReadGroup},
	{file: "unit/tracking", test: "Regression test for #11715", reason: "There is no cron for DEBUG PAUSE-CRON to pause: tracked keys over the limit are evicted at once"},

	// What Redis 7.4 fails as well.
	{file: "unit/introspection", test: "CLIENT LIST", reason: laterClients},
	{file: "unit/introspection", test: "CLIENT INFO", reason: laterClients},
	{file: "unit/introspection", test: "CONFIG sanity", reason: "The test sets parameters that are immutable in Redis 7.4"},

	// Two connections send at the same time, and whose command is executed first is chance here.
	{file: "unit/type/stream-cgroups", test: "Blocking XREAD: key type changed with SET", reason: twoAtOnce},
	{file: "unit/type/stream-cgroups", test: "Blocking XREAD: key deleted", reason: twoAtOnce},
	{file: "unit/type/list", test: "BRPOPLPUSH does not affect WATCH while still blocked", reason: twoAtOnce},
	{file: "unit/type/list", test: "BRPOPLPUSH with multiple blocked clients", reason: twoAtOnce},
	{file: "unit/pubsub", test: "PUBLISH/SUBSCRIBE after UNSUBSCRIBE without arguments", reason: twoAtOnce},
	{file: "unit/pubsub", test: "PUBLISH/PSUBSCRIBE after PUNSUBSCRIBE without arguments", reason: twoAtOnce},
}

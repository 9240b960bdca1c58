package main

import (
	"regexp"
	"strings"
)

// parts are parts of Redis that Redoubt is to have, by their commands and
// subcommands ("client|tracking"). While such a command is missing, a failure that
// names it as unknown is excused; once it is built the failure counts by itself.
var parts = map[string]string{
	"cluster": "cluster mode", "asking": "cluster mode",
	"client|pause": "CLIENT PAUSE", "client|unpause": "CLIENT PAUSE",
}

func notBuilt(command string) string {
	part, ok := parts[command]
	if !ok {
		part = strings.ToUpper(strings.ReplaceAll(command, "|", " "))
	}
	return "not built yet: " + part
}

// Reasons that commands and parameters of CONFIG have in common.
const (
	noFiles       = "no node writes an RDB or append-only file: every write is in the log, and snapshots are made by redoubt snapshot"
	noReplication = "replicas follow the log in etcd and S3; there is no replication stream to read"
	noMigrate     = "MIGRATE is not offered, as in MemoryDB"
	noShutdown    = "nodes are stopped by whoever runs them: SHUTDOWN is not offered, as in MemoryDB"
	noThread      = "no thread frees memory in the background: Go's garbage collector does, for DEL and UNLINK alike"

	twoAtOnce = "passes or not: the test sends on two connections at the same time and takes it for granted whose command is executed first, as Redis's one thread decides it; TestXReadWaitsForAStreamToComeBack, TestBlockingEqualsRedis and TestPubSubEqualsRedis wait for the one before they send the other"

	reloadPlain     = "DEBUG RELOAD takes no options: there is no file that outlives it"
	laterScripts    = "since 7.2 scripts may call commands that wait for a key; there they answer at once"
	laterClients    = "since 7.4 a client's line has the field watch"
	laterDoubles    = "since 7.2 a double is printed with as few digits as tell it from others"
	laterXReadGroup = "since 7.2 a reader of a group that waits runs its command again when its key is gone or another, and gets that error"
)

// absentCommands are those that Redoubt is not to have.
var absentCommands = map[string]string{
	"save": noFiles, "bgsave": noFiles, "bgrewriteaof": noFiles, "lastsave": noFiles,
	"sync": noReplication, "psync": noReplication, "replicaof": noReplication, "slaveof": noReplication,
	"migrate": noMigrate, "shutdown": noShutdown,
}

// absentParameters are parameters of CONFIG that have no meaning here, or belong
// to a part that is not built.
var absentParameters = map[string]string{
	"repl-ping-replica-period": noReplication, "repl-backlog-size": noReplication,
	"aof-use-rdb-preamble": noFiles, "rdb-key-save-delay": noFiles, "key-load-delay": noFiles, "rdbcompression": noFiles,
}

var (
	unknownCommand   = regexp.MustCompile(`(?i)unknown (?:sub)?command '([^']*)'(?:\. Try (\w+) HELP)?`)
	refusedCommand   = regexp.MustCompile(`ERR ([A-Z]+): `) // by what is done elsewhere, see node/cmd_elsewhere.go
	unknownParameter = regexp.MustCompile(`Unknown option or number of arguments for CONFIG SET - '([^']*)'`)
	heldParameter    = regexp.MustCompile(`CONFIG SET failed \(possibly related to argument '([^']*)'\)`)
)

// heldParameters have one value here, and a test that sets another one is about
// what Redoubt does not have.
var heldParameters = map[string]string{
	"activedefrag": "there is no allocator whose fragments could be moved together: Go's heap has size classes",
	"appendonly":   noFiles, "appendfsync": noFiles, "save": noFiles,
}

// missing is the reason that an error says by itself, if it is one.
func (e *Excuses) missing(detail string) string {
	for _, m := range unknownCommand.FindAllStringSubmatch(detail, -1) {
		name := strings.ToLower(m[1])
		if m[2] != "" {
			name = strings.ToLower(m[2]) + "|" + name
		}
		if e.has(name) {
			continue
		}
		if _, ok := parts[name]; ok {
			return notBuilt(name)
		}
		if why := absentCommands[name]; why != "" {
			return why
		}
	}
	for _, m := range refusedCommand.FindAllStringSubmatch(detail, -1) {
		if why := absentCommands[strings.ToLower(m[1])]; why != "" {
			return why
		}
	}
	for _, m := range unknownParameter.FindAllStringSubmatch(detail, -1) {
		if why := absentParameters[strings.ToLower(m[1])]; why != "" {
			return why
		}
	}
	for _, m := range heldParameter.FindAllStringSubmatch(detail, -1) {
		if why := heldParameters[strings.ToLower(m[1])]; why != "" {
			return why
		}
	}
	return ""
}

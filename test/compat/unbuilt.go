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
	noFiles       = "Nodes write no RDB or append-only files: writes go to the log, and redoubt snapshot takes snapshots"
	noReplication = "There is no replication stream: replicas follow the log in etcd and S3"
	noMigrate     = "MIGRATE is not supported"
	noShutdown    = "SHUTDOWN is not supported: stop a node with SIGTERM"
	noThread      = "There is no lazy-free thread: Go's garbage collector frees memory for both DEL and UNLINK"

	twoAtOnce = "The test sends on two connections at once and assumes the order of Redis's single thread; TestXReadWaitsForAStreamToComeBack, TestBlockingEqualsRedis and TestPubSubEqualsRedis cover the same behaviour without the race"

	reloadPlain     = "DEBUG RELOAD takes no options, because it writes no file"
	laterScripts    = "Since Redis 7.2, scripts may call blocking commands, which return at once"
	laterClients    = "Since Redis 7.4, CLIENT LIST and CLIENT INFO have a watch field"
	laterDoubles    = "Since Redis 7.2, doubles are printed in their shortest exact form"
	laterXReadGroup = "Since Redis 7.2, a blocked XREADGROUP runs again when its key is deleted or changes type, and returns that error"
)

// absentCommands are those that Redoubt is not to have.
var absentCommands = map[string]string{
	"save": noFiles, "bgrewriteaof": noFiles,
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
	"appendonly": noFiles, "appendfsync": noFiles, "save": noFiles,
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

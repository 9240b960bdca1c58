package main

import (
	"crypto/sha1"
	"fmt"
	"slices"
	"strings"
)

// test is one of redis-benchmark's own loads, or a command that it is given.
type test struct {
	op      string   // in the report, and in redis-benchmark's output
	flag    string   // in -t; "" when command is set
	command []string // in place of a test
	before  []string // a command that the server gets once, before the load
	hears   string   // a channel that listenersOf connections have subscribed to meanwhile; "": none

	reconnects bool // each request has a new connection
}

// listenersOf is how many connections a message of PUBLISH goes to.
const listenersOf = 100

// threeCommands is the script that EVALSHA runs.
const threeCommands = `redis.call("SET", KEYS[1], ARGV[1]) redis.call("EXPIRE", KEYS[1], 100) return redis.call("GET", KEYS[1])`

var evalsha = []string{"EVALSHA", fmt.Sprintf("%x", sha1.Sum([]byte(threeCommands))), "1", "key:__rand_int__", "value"}

// tests are the loads by their names in -ops. redis-benchmark 7.0 has no test of
// XADD; the command is that of 7.2's.
var tests = map[string]test{
	"ping":    {op: "PING_MBULK", flag: "ping_mbulk"},
	"set":     {op: opSet, flag: "set"},
	"get":     {op: opGet, flag: "get"},
	"incr":    {op: "INCR", flag: "incr"},
	"lpush":   {op: "LPUSH", flag: "lpush"},
	"rpush":   {op: "RPUSH", flag: "rpush"},
	"lpop":    {op: "LPOP", flag: "lpop"},
	"rpop":    {op: "RPOP", flag: "rpop"},
	"sadd":    {op: "SADD", flag: "sadd"},
	"hset":    {op: "HSET", flag: "hset"},
	"spop":    {op: "SPOP", flag: "spop"},
	"zadd":    {op: "ZADD", flag: "zadd"},
	"zpopmin": {op: "ZPOPMIN", flag: "zpopmin"},
	"lrange":  {op: "LRANGE_100 (first 100 elements)", flag: "lrange_100"},
	"mset":    {op: "MSET (10 keys)", flag: "mset"},
	"xadd":    {op: "XADD mystream * myfield data", command: []string{"XADD", "mystream", "*", "myfield", "data"}},
	"publish": {op: "PUBLISH news value", command: []string{"PUBLISH", "news", "value"}, hears: "news"},
	"evalsha": {op: strings.Join(evalsha, " "), command: evalsha, before: []string{"SCRIPT", "LOAD", threeCommands}},
}

// allCommands is what "commands" in -ops stands for, in redis-benchmark's order.
const allCommands = "ping,set,get,incr,lpush,rpush,lpop,rpop,sadd,hset,spop,zadd,zpopmin,lrange,mset,xadd,evalsha,publish"

// otherOps are the names in -ops besides those and ownTables.
var otherOps = map[string][]string{
	"mix": {opMix}, "get-tls": {opGetTLS}, "forwarded": {opGetForwarded, opSetForwarded}, "bullmq": {opBullMQ},
}

// parseOps reads -ops.
func parseOps(list string) (ops []string, err error) {
	for _, name := range strings.Split(strings.ReplaceAll(list, "commands", allCommands), ",") {
		t, ok := tests[name]
		switch {
		case slices.Contains(ownTables, name):
			ops = append(ops, name)
		case otherOps[name] != nil:
			ops = append(ops, otherOps[name]...)
		case ok:
			ops = append(ops, t.op)
		default:
			return nil, fmt.Errorf("-ops: %q is none of %s, mix, get-tls, forwarded, bullmq, commands, %s", name, strings.Join(ownTables, ", "), strings.ReplaceAll(allCommands, ",", ", "))
		}
	}
	return ops, nil
}

// testOf is the load that has a name in the report.
func testOf(op string) (test, bool) {
	for _, t := range tests {
		if t.op == op {
			return t, true
		}
	}
	return test{}, false
}

// args are redis-benchmark's arguments for the load; they end its command line.
func (t test) args() []string {
	if t.command != nil {
		return t.command
	}
	return []string{"-t", t.flag}
}

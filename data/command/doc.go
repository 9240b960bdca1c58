// Package command defines the command table and implements the Redis commands on data.
//
// # The table
//
// A Command is a row of the table: name, arity, flags, key positions, ACL categories, tips and handler. A
// Table finds the row for a request and checks its arity, and COMMAND is rendered from it. Package node adds
// rows for its own commands (connections, transactions, CONFIG, INFO), which are called in the same way:
//
//	table = command.NewTable(command.Data(), command.Introspection(...), nodeRows)
//	cmd, err := table.Lookup(args)        // err is the reply
//	keys, err := cmd.AppendKeys(keys[:0], args)
//	cmd.Handler(&ctx)
//
// The table is the only source of this metadata. ACLs, routing, client-side caching and the importer all take a
// request's keys from AppendKeys, so a handler must touch no others. TestHandlersTouchOnlyTheirKeys checks every row.
//
// A row also has what the engine must know before the command runs: the bounds of its reply and effects (facts.go), and
// the flags that clients are not told. To treat a command specially, add such a fact instead of testing its name.
// TestRowsStateTheirFacts in package node refuses a write that leaves out a bound.
//
// # Execution
//
// Handlers run one at a time. A handler gets everything that it may use in a Ctx, and writes exactly one
// reply to Ctx.Out. The arguments alias the connection's buffer and are valid only during the call. Package
// keyspace copies what it keeps.
//
// # Effects
//
// A command records its changes in Ctx.Unit as effects: commands of the same table whose outcome depends only
// on the data, not on time or randomness. Applying them with a Replayer gives the same data as executing the
// command did. A command that changes nothing records nothing. Redis defines what counts as a change, so a
// SET of the same value is one. The rules are:
//
//   - Times are absolute. SET k v EX 10 becomes SET k v PXAT <ms>. EXPIRE becomes PEXPIREAT, or DEL if the
//     time has passed.
//   - Random choices and floating-point arithmetic are recorded by their result. INCRBYFLOAT becomes SET k
//     <result> KEEPTTL, and HINCRBYFLOAT becomes HSET.
//   - So is anything that depends on a setting. A HyperLogLog that outgrows hll-sparse-max-bytes is recorded
//     as SET k <result> KEEPTTL.
//   - Conditions that were met (NX, XX, GT) and options that only affect the reply (GET) are omitted.
//   - DEL, UNLINK, GETDEL and expiry are all recorded as DEL.
//
// When a command finds an expired key, the primary deletes it and records a DEL before the command's own
// effects. Ctx.Read and Ctx.Write do this (see Mode for other nodes), so a handler must look a key up through
// them, and do so before it records an effect that relies on the key's previous value. A value that is
// changed in place must be looked up for writing, so that a running search gets a copy first
// (keyspace.Keyspace.WillChange).
//
// XADD IDMP logs XADD and XIDMPRECORD in one unit, so an entry and its idempotent ID commit together. A
// duplicate logs nothing, and its reply waits for the key's last write.
//
// A JSON write first resolves its path to locations (data/jsonpath, with a budget of work) and
// checks every limit. It then logs one effect per location, such as JSON.SET k $["a"][0] 1. Replay accepts
// only such locations and never evaluates a path. If the effects would be larger than the document, the
// document is logged instead.
//
// # Changes
//
// A handler reports every key that it changes through Ctx.Changed, with the name of Redis's keyspace
// notification. WATCH, held replies, blocked clients, client-side caching and notifications all depend on
// this call.
package command

package workload

import (
	"crypto/sha1"
	"fmt"
	"slices"
	"strings"
)

// scriptStyle is how a client makes its script known to the server. Afterwards it sends only EVALSHA,
// and never handles NOSCRIPT.
type scriptStyle int

const (
	evalPerConnection scriptStyle = iota // as ioredis does
	loadPerConnection
	evalOnce // for all its connections, so the script has to survive a crash
	scriptStyles
)

// addScript waits for ARGV[2] ms, writes ARGV[3] bytes of the padding from offset ARGV[4], and adds
// ARGV[1] to an account.
const addScript = `
local wait, size, offset = tonumber(ARGV[2]), tonumber(ARGV[3]), tonumber(ARGV[4])
if wait > 0 then
  local deadline = os.clock() + wait / 1000
  while os.clock() < deadline do end
end
if size > 0 then
  redis.call('SET', KEYS[3], redis.call('GETRANGE', KEYS[2], offset, offset + size - 1))
  redis.call('DEL', KEYS[3])
end
return redis.call('INCRBY', KEYS[1], ARGV[1])`

// transferScript is one client's copy of addScript. No two have the same source, or one client would
// load the script for all the others after a failover.
type transferScript struct {
	source, sha string
	known       bool // a primary has accepted it
}

func newTransferScript(id int) *transferScript {
	source := fmt.Sprintf("-- %d%s", id, addScript)
	return &transferScript{source: source, sha: fmt.Sprintf("%x", sha1.Sum([]byte(source)))}
}

// transferStep is one command of a transfer. Each one writes.
type transferStep struct {
	account              string
	amount               int64
	plain                bool // INCRBY, not a script
	waitMs, size, offset int
}

const (
	slowMs      = 1000
	mediumBytes = 160 << 10
	largeBytes  = 1600 << 10 // more than 1 MiB when compressed
	fillerBytes = 8 << 10
)

// planTransfer begins with the debit and ends with the credit. The weight is in the credit's script, or
// in many scripts between the two.
func planTransfer(d dice, w Weight, from, to string, amount int64) []transferStep {
	debit := transferStep{account: from, amount: -amount, plain: d.IntN(2) == 0}
	credit := transferStep{account: to, amount: amount, plain: !debit.plain && d.IntN(2) == 0}
	steps := []transferStep{debit}
	size := map[Weight]int{medium: mediumBytes, Large: largeBytes}[w]
	switch {
	case w == Slow:
		credit.plain, credit.waitMs = false, slowMs
	case size > 0 && d.IntN(2) == 0:
		credit.plain, credit.size = false, size
	default:
		for offset := 0; offset < size; offset += fillerBytes {
			steps = append(steps, transferStep{account: from, size: fillerBytes, offset: offset})
		}
	}
	return append(steps, credit)
}

// transaction is the commands from MULTI to EXEC, and whether one of them has the script's source.
func (s *transferScript) transaction(steps []transferStep, padding string) (commands [][]any, sendsSource bool) {
	commands = [][]any{Cmd("MULTI")}
	for _, step := range steps {
		if step.plain {
			commands = append(commands, Cmd("INCRBY", step.account, step.amount))
			continue
		}
		run := Cmd("EVALSHA", s.sha)
		if !s.known && !sendsSource {
			run, sendsSource = Cmd("EVAL", s.source), true
		}
		commands = append(commands, append(run, 3, step.account, padding, padding+":copy", step.amount, step.waitMs, step.size, step.offset))
	}
	return append(commands, Cmd("EXEC")), sendsSource
}

// checkTransaction decides the outcome of a transfer from the replies to MULTI, its commands and EXEC.
// Either every command succeeds, and the value is the two new balances, or the full log refuses the
// transaction as a whole, or a failover rolls it back. Anything else is Done with an error: a violation.
func checkTransaction(replies []any) (Outcome, any, error) {
	queued, exec := replies[:len(replies)-1], replies[len(replies)-1]
	if i := slices.IndexFunc(queued, func(r any) bool { return isError(r) && !isLogFull(r) }); i >= 0 {
		return Done, nil, fmt.Errorf("command %d was answered with %v", i, queued[i])
	}
	refusal, _ := exec.(errorReply)
	interrupted := strings.HasPrefix(string(refusal), "EXECABORT Transaction rolled back because of: the command was interrupted")
	if interrupted || isLogFull(exec) || strings.HasPrefix(string(refusal), "EXECABORT") && slices.ContainsFunc(queued, isLogFull) {
		return Refused, nil, refusal
	}
	results, _ := exec.([]any)
	if len(results) != len(queued)-1 {
		return Done, nil, fmt.Errorf("EXEC of %d commands was answered with %.200v", len(queued)-1, fmt.Sprint(exec))
	}
	failed := slices.IndexFunc(results, isError)
	if failed < 0 {
		return Done, []any{results[0], results[len(results)-1]}, nil
	}
	if slices.ContainsFunc(results, func(r any) bool { return !isError(r) }) {
		return Done, nil, fmt.Errorf("committed in part: command %d of %d failed with %v", failed+1, len(results), results[failed])
	}
	if i := slices.IndexFunc(results, func(r any) bool { return !isLogFull(r) }); i >= 0 {
		return Done, nil, fmt.Errorf("every command failed, number %d with %v", i+1, results[i])
	}
	return Refused, nil, results[0].(errorReply)
}

func isError(reply any) bool {
	_, is := reply.(errorReply)
	return is
}

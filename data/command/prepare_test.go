package command

import (
	"bytes"
	"runtime"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/mem/large"
	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/wal"
)

// Handlers run under the engine's lock: they copy no large element. That shows in what they allocate, however
// busy the machine is.
func TestHandlersCopyNothingLarge(t *testing.T) {
	const size = 4 * large.From
	table, ks := NewTable(Data()), keyspace.New(keyspace.Config{})
	element := make([]byte, size)
	run := func(request string, arg []byte) *resp.Writer {
		args := bytes.Fields([]byte(request))
		for i := range args {
			if string(args[i]) == "%" {
				args[i] = bytes.Clone(arg)
				large.Share(args[i])
				defer large.Unshare(args[i])
			}
		}
		cmd, err := table.Lookup(args)
		if err != nil {
			t.Fatal(err)
		}
		if cmd.Prepare != nil {
			large.Attach(FirstLarge(args), cmd.Prepare(args, *ks.Config()))
		}
		c := &Ctx{Args: args, Cmd: cmd, KS: ks, Out: &resp.Writer{Later: true}, Unit: &wal.Unit{}}
		defer c.Unit.Reset()
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		cmd.Handler(c)
		runtime.ReadMemStats(&after)
		if took := after.TotalAlloc - before.TotalAlloc; took >= size/2 || c.Out.B[0] == '-' {
			t.Errorf("%s allocates %d bytes and answers %.60q", request, took, c.Out.B)
		}
		return c.Out
	}
	for i, x := 0, uint32(1); i < size; i++ { // so that its dump is large, too
		x = x*1664525 + 1013904223
		element[i] = byte(x >> 24)
	}
	shared := large.Sharing()
	for _, requests := range []string{
		"SET a %, GET b, COPY a c",
		"RPUSH a x % y, LPUSH a p q, LINSERT a AFTER q %, LSET a 0 %, LPOS a %, LMOVE a a LEFT LEFT, LMOVE a c LEFT LEFT, LRANGE b 0 -1, COPY a d, LPOP c, LREM a 0 %",
		"HSET a f % % v, HGET b f, HGETALL a, HSCAN a 0, HRANDFIELD a -2 WITHVALUES, COPY a c, HDEL a %",
		"SADD a %, SMEMBERS b, SRANDMEMBER a, COPY a c, SMOVE a d %, SPOP d",
		"ZADD a 1 %, ZINCRBY a 1 %, ZRANGE b 0 -1, COPY a c, ZPOPMIN a",
		"XADD a MAXLEN ~ 9 1 f %, XADD a 2 f v, XADD a 3 % %, XRANGE b - +, XDEL a 1",
	} {
		for i, request := range strings.Split(requests, ", ") {
			if run(request, element).Truncate(0); i == 0 {
				out := run("DUMP a", nil)
				out.Fill()
				_, dump, _ := bytes.Cut(out.B[:len(out.B)-2], []byte("\r\n"))
				run("RESTORE b 0 %", dump)
			}
		}
		ks.FlushAll()
	}
	if left := large.Sharing() - shared; left != 0 {
		t.Errorf("%d strings are still shared", left)
	}
}

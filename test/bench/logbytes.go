package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/internal/resp/respreply"
)

// loggedBytes is the metric of what a node has appended to its log.
const loggedBytes = "redoubt_commit_group_bytes_sum"

// maxExtraLogBytes is how many more bytes a request may log through a relay, if its reply is a stored value.
const maxExtraLogBytes = 100

// storedReplyLoads are pipelines whose replies are stored values. VALUE stands for one.
var storedReplyLoads = []struct{ name, setup, pipeline string }{
	{"GETEX", "SET session:00000001 VALUE", "GETEX session:00000001 EX 600"},
	{"GET, EXPIRE", "SET session:00000001 VALUE", "GET session:00000001;EXPIRE session:00000001 600"},
	{"the same in MULTI", "SET session:00000001 VALUE", "MULTI;GET session:00000001;EXPIRE session:00000001 600;EXEC"},
	{"9 GET, INCR", "SET page:00000001 VALUE", strings.Repeat("GET page:00000001;", 9) + "INCR views"},
	{"MGET of 3, INCR", "MSET page:00000001 VALUE page:00000002 VALUE page:00000003 VALUE", "MGET page:00000001 page:00000002 page:00000003;INCR views"},
	{"HGET, HSET", "HSET user:00000001 cart VALUE seen 0", "HGET user:00000001 cart;HSET user:00000001 seen 1"},
	{"HGETALL, EXPIRE", "HSET user:00000001 cart VALUE seen 0", "HGETALL user:00000001;EXPIRE user:00000001 600"},
	{"RPUSH, BLPOP", "DEL queue:default", "RPUSH queue:default VALUE;BLPOP queue:default 1"},
	{"SADD, SPOP", "DEL queue:default", "SADD queue:default VALUE;SPOP queue:default"},
	{"ZADD, ZPOPMIN", "DEL queue:default", "ZADD queue:default 1 VALUE;ZPOPMIN queue:default"},
}

// reportLogBytes compares what those loads log through a relay and directly.
func reportLogBytes(ctx context.Context, node, relay *server, out io.Writer) error {
	fmt.Fprintf(out, "\nLog bytes per request whose reply is a stored value. The target is at most %d more through the relay.\n\n", maxExtraLogBytes)
	fmt.Fprintln(out, "| pipeline | value bytes | direct | relay | more |\n|---|--:|--:|--:|--:|")
	if _, err := do(ctx, node.addr, "CONFIG", "SET", "resume-connections", "yes"); err != nil {
		return err
	}
	for _, l := range storedReplyLoads {
		for _, size := range []int{50, 4000, 20000} {
			var logged [2]float64
			for i, addr := range []string{node.addr, relay.addr} {
				var err error
				if logged[i], err = logBytesPerRequest(ctx, node, addr, l.setup, l.pipeline, size); err != nil {
					return fmt.Errorf("%s on %s: %w", l.name, addr, err)
				}
			}
			fmt.Fprintf(out, "| %s | %d | %.0f | %.0f | %+.0f |\n", l.name, size, logged[0], logged[1], logged[1]-logged[0])
		}
	}
	return nil
}

func logBytesPerRequest(ctx context.Context, node *server, addr, setup, pipeline string, size int) (float64, error) {
	const rounds = 20
	conn, err := (&net.Dialer{Timeout: dialTimeout}).DialContext(ctx, "tcp", addr)
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(ready)); err != nil {
		return 0, err
	}
	replies, value := respreply.NewReader(conn), strings.Repeat("v", size)
	run := func(commands string) error {
		var b []byte
		for command := range strings.SplitSeq(strings.ReplaceAll(commands, "VALUE", value), ";") {
			name, args, _ := strings.Cut(command, " ")
			b = appendCommand(b, name, bytes.Fields([]byte(args))...)
		}
		_, err := conn.Write(b)
		for n := strings.Count(commands, ";"); n >= 0 && err == nil; n-- {
			_, err = readReply(replies)
		}
		return err
	}
	// A node counts an entry after it has released the replies, but before it commits the next one.
	logged := func() (total float64, _ error) {
		if _, err := do(ctx, node.addr, "SET", "b", ""); err != nil {
			return 0, err
		}
		err := node.scrape(ctx, map[string]*float64{loggedBytes: &total})
		return total, err
	}
	if err := run(setup); err != nil {
		return 0, err
	}
	before, err := logged()
	for i := 0; i < rounds && err == nil; i++ {
		err = run(pipeline)
	}
	if err != nil {
		return 0, err
	}
	after, err := logged()
	return (after - before) / float64(rounds*(strings.Count(pipeline, ";")+1)), err
}

package workload

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestReadReply(t *testing.T) {
	for _, tt := range []struct {
		wire string
		want any
		err  error
	}{
		{"+OK\r\n", "OK", nil},
		{"$-1\r\n", nil, nil},
		{"*-1\r\n", nil, nil},
		{"*3\r\n:-7\r\n-LOGFULL x\r\n*1\r\n$4\r\na\r\nb\r\n", []any{int64(-7), errorReply("LOGFULL x"), []any{"a\r\nb"}}, nil},
		{"*2\r\n:1\r\n", nil, io.EOF},
		{"$5\r\nab", nil, io.ErrUnexpectedEOF},
		{"?1\r\n", nil, errMalformed},
		{":x\r\n", nil, errMalformed},
	} {
		got, err := readReply(bufio.NewReader(strings.NewReader(tt.wire)))
		if !reflect.DeepEqual(got, tt.want) || !errors.Is(err, tt.err) {
			t.Errorf("%q: %#v, %v; want %#v, %v", tt.wire, got, err, tt.want, tt.err)
		}
	}
}

// A server is right however often it closes connections.
func TestClosedSessionsAreNoViolation(t *testing.T) {
	for _, create := range []func(*Env) Workload{
		func(env *Env) Workload { return NewTransfers(env) },
		func(env *Env) Workload { return NewBlocked(env) },
		func(env *Env) Workload { return NewSubscribers(env) },
		func(env *Env) Workload { return NewOnce(env) },
	} {
		server := testenv.StartRedis(t)
		proxy := testenv.NewProxy(t, server.Addr)
		env := newEnv(Target{"node-0", server.Addr})
		env.Ports = []Target{{"by node-0", proxy.Addr()}}
		w := create(env)
		t.Run(w.Name(), func(t *testing.T) {
			next := 0
			runFor(t, env, w, 0, func() bool {
				if n := w.Operations(); n >= next {
					next = n + enoughJudged/5
					proxy.Reset()
				}
				return next > 2*enoughJudged
			})
			expectClean(t, env, w)
		})
	}
}

// hang is a command that is never answered.
var hang = []string{"BLPOP", "no such key", "0"}

func TestUnansweredSessionIsFound(t *testing.T) {
	env := startServer(t).lying(t, always("BRPOP", instead(hang...)))
	env.Patience = time.Millisecond
	ctx, cancel := context.WithCancel(t.Context())
	s := env.openSession(ctx, "test", env.Targets[0])
	cancel()
	if r := s.do("BRPOP", "k", 1); r.Outcome != Unknown || !s.closed {
		t.Errorf("outcome %v, closed: %v", r.Outcome, s.closed)
	}
	expectFound(t, env, "open and unanswered")
}

// fail is a command that is answered with an error.
func fail(text string) []string { return eval(fmt.Sprintf("return redis.error_reply(%q)", text)) }

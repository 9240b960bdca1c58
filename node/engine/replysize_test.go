package engine

import (
	"bytes"
	"testing"
)

func TestSmallRepliesOfALongQueueNeedNoSavepoint(t *testing.T) {
	e := New(Config{})
	s, queue := e.NewSession(1, Peer{}, nil), e.ks.NewList()
	for range 2 << 10 {
		queue.Push(false, make([]byte, 1<<10))
	}
	e.ks.DB(0).SetObject([]byte("q"), queue)
	for request, want := range map[string]bool{
		"LPOP q": false, "BRPOP q 0": false, "LMOVE q to LEFT RIGHT": false, "RPUSH q x": false, "SET q v EX 1": false,
		"LRANGE q 0 -1": false, "LPOP q 2000": true,
	} {
		args := bytes.Fields([]byte(request))
		if cmd, _ := e.table.Lookup(args); replyMayExceed(s, cmd, args, 1<<20) != want {
			t.Errorf("%s: want %v", request, want)
		}
	}
}

func TestPopIsBoundedByTheElementThatItTakes(t *testing.T) {
	e := New(Config{})
	s := e.NewSession(1, Peer{}, nil)
	for _, key := range []string{"smallFirst", "largeFirst", "expiring"} {
		queue := e.ks.NewList()
		queue.Push(false, []byte("small"))
		queue.Push(key == "largeFirst", make([]byte, 100_000))
		e.ks.DB(0).SetObject([]byte(key), queue)
	}
	e.ks.DB(0).SetExpire([]byte("expiring"), 1)

	for request, small := range map[string]bool{
		"LPOP smallFirst": true, "RPOP smallFirst": false, "LPOP largeFirst": false, "RPOP largeFirst": true,
		"BLPOP none smallFirst largeFirst 0": true, "BRPOP none smallFirst largeFirst 0": false, "BLPOP expiring largeFirst 0": false,
		"LMOVE smallFirst largeFirst left LEFT": true, "BLMOVE smallFirst none RIGHT LEFT 0": false, "RPOPLPUSH largeFirst none": true,
	} {
		args := bytes.Fields([]byte(request))
		if cmd, _ := e.table.Lookup(args); replyFits(s, cmd, args, 10_000) != small {
			t.Errorf("%s: want %v", request, small)
		}
	}
}

// A dump can be compressed, so its size says nothing about that of the value.
func TestRestoredValueMayOutgrowItsDump(t *testing.T) {
	e := New(Config{})
	for _, name := range []string{"restore", "restore-asking"} {
		if !outgrowsArguments(e.table.Find([]byte(name))) {
			t.Errorf("the replies that follow %s are bounded by its arguments", name)
		}
	}
}

func TestReplyRoom(t *testing.T) {
	const m = 1 << 20
	for _, c := range []struct {
		bounds       ReplyBounds
		unsent, want int64
	}{
		{ReplyBounds{}, 0, noBound},
		{ReplyBounds{Largest: 8 * m}, m, 8 * m},
		{ReplyBounds{Largest: 8 * m, Hard: 4 * m}, m, 3 * m},
		{ReplyBounds{Hard: m}, m, shortReply},
	} {
		if got := c.bounds.room(c.unsent).write; got != c.want {
			t.Errorf("%+v: %d", c, got)
		}
	}
}

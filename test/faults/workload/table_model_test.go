package workload

import (
	"fmt"
	"strings"
	"testing"

	"github.com/anishathalye/porcupine"
)

// ask is a request by the words of its commands.
func ask(commands ...string) *request {
	r := &request{}
	for _, c := range commands {
		var words []any
		for _, word := range strings.Fields(c) {
			words = append(words, word)
		}
		r.commands = append(r.commands, words)
	}
	return r
}

func TestTableModel(t *testing.T) {
	did := func(call, answered int64, command string, is answer) porcupine.Operation {
		return op(call, answered, ask(command), is)
	}
	both := func(call, answered int64, is answer) porcupine.Operation {
		return op(call, answered, ask("LRANGE x 0 -1", "LRANGE y 0 -1"), is)
	}
	pushed := did(1, 2, "LPUSH x a b", "2")
	judgeAll(t, tableModel, []verdict{
		{"nothing was written", true, history{
			did(1, 2, "GET k", "null"), did(3, 4, "HGETALL h", "[]"), did(5, 6, "ZPOPMIN z", "[]"), did(7, 8, "BRPOP l 1", "null"),
			did(9, 10, "DEL k h z l", "0"), both(11, 12, "[[],[]]")}},
		{"one after the other", true, history{
			did(1, 2, "SET k 5", `"OK"`), did(3, 4, "INCR k", "6"), did(5, 6, "GET k", `"6"`), did(7, 8, "ZADD z 5 a 7 b", "2"),
			did(9, 10, "ZINCRBY z -3 b", `"4"`), did(11, 12, "ZRANGE z 0 -1 WITHSCORES", `["b","4","a","5"]`),
			did(13, 14, "HSET h a 1 b 2", "2"), did(15, 16, "HMGET h b c", `["2",null]`), did(17, 18, "DEL k z h", "3"), did(19, 20, "EXISTS k z h", "0")}},
		{"fields in any order", true, history{
			did(1, 2, "HSET h a 1 b 2", "2"), op(3, 4, ask("HGETALL h"), ask("HGETALL h").answer([]any{"b", "2", "a", "1"}))}},
		{"a field with another's value", false, history{
			did(1, 2, "HSET h a 1 b 2", "2"), op(3, 4, ask("HGETALL h"), ask("HGETALL h").answer([]any{"b", "1", "a", "2"}))}},
		{"a number for a string", false, history{did(1, 2, "INCR k", "1"), did(3, 4, "GET k", "1")}},
		{"two that overlap", true, history{did(1, 9, "LPUSH x a", "2"), did(2, 8, "LPUSH x b", "1"), both(10, 11, `[["a","b"],[]]`)}},
		{"two that overlap, and one lost", false, history{did(1, 9, "INCRBY k 5", "5"), did(2, 8, "INCRBY k 7", "7")}},
		{"two pops of the same", false, history{pushed, did(3, 9, "RPOP x", `"a"`), did(4, 8, "RPOP x", `"a"`)}},
		{"a pop that waits for a push", true, history{did(1, 9, "BRPOP x 1", `["x","a"]`), did(2, 8, "LPUSH x a", "1")}},
		{"a pop before the push", false, history{did(1, 2, "RPOP x", `"a"`), did(3, 4, "LPUSH x a", "1")}},
		{"an acknowledged write is lost", false, history{pushed, did(3, 4, "LLEN x", "0")}},
		{"a write is done twice", false, history{did(1, 2, "INCRBY k 5", "5"), did(3, 4, "GET k", `"10"`)}},
		{"half of a write", false, history{did(1, 9, "HSET h a 1 b 2", "2"), did(2, 3, "HLEN h", "1")}},
		{"half of a move", false, history{pushed, did(3, 9, "LMOVE x y RIGHT LEFT", `"a"`), both(4, 5, `[["b"],[]]`)}},
		{"a stale read", false, history{
			did(1, 2, "SET k 1", `"OK"`), did(3, 9, "SET k 2", `"OK"`), did(4, 5, "GET k", `"2"`), did(6, 7, "GET k", `"1"`)}},
		{"an answer where there should be an error", false, history{pushed, did(3, 4, "INCR x", "1")}},

		{"unknown, and never", true, history{lost(1, ask("SET k 1")), did(3, 4, "GET k", "null")}},
		{"unknown, and at once", true, history{lost(1, ask("SET k 1")), did(3, 4, "GET k", `"1"`)}},
		{"unknown, and late", true, history{lost(1, ask("INCR k")), did(3, 4, "INCRBY k 5", "5"), did(5, 6, "GET k", `"5"`), did(7, 8, "GET k", `"6"`)}},
		{"unknown, and twice", false, history{lost(1, ask("INCR k")), did(3, 4, "GET k", `"1"`), did(5, 6, "GET k", `"2"`)}},
		{"unknown, seen and undone", false, history{pushed, lost(3, ask("RPOP x")), did(5, 6, "LLEN x", "1"), did(7, 8, "LLEN x", "2")}},
		{"unknown, and half of it", false, history{lost(1, ask("HSET h a 1 b 2")), did(3, 4, "HLEN h", "1")}},
		{"unknown, and an error", true, history{pushed, lost(3, ask("INCR x")), both(5, 6, `[["b","a"],[]]`)}},
	})
}

// tableReference runs what a workload asks on a server that nobody turns back.
type tableReference struct {
	kind
	now *contents
}

func referenceOf(k kind) func() reference {
	return func() reference { return &tableReference{k, newContents()} }
}

func (s *tableReference) choose(d dice, _ int) (any, bool) {
	if d.IntN(100) < s.reads {
		return &request{[][]any{s.read(d, "k")}}, false
	}
	return &request{[][]any{s.write(d, "k")}}, true
}

func (s *tableReference) readAll() any { return &request{[][]any{s.all("k")}} }

func (s *tableReference) apply(input any) any {
	next, is := s.now.after(input.(*request))
	s.now = next
	return is
}

// forge changes a number in the answer.
func (s *tableReference) forge(_ dice, _, output any) any {
	text := []byte(output.(answer))
	for i := len(text) - 1; i >= 0; i-- {
		if text[i] >= '0' && text[i] <= '9' {
			text[i] = '0' + (text[i]-'0'+1)%10
			return answer(text)
		}
	}
	return s.alien(output)
}

func (s *tableReference) alien(any) any { return answer("another") }

// queueReference reads and writes both lists of a queue.
type queueReference struct{ tableReference }

func (s *queueReference) choose(d dice, i int) (any, bool) {
	if d.IntN(5) == 0 {
		return &request{queueRead(d, "q")}, false
	}
	inHand := "" // or any that was pushed lately
	if d.IntN(2) == 0 {
		inHand = fmt.Sprint("v", i-d.IntN(10))
	}
	return &request{[][]any{queueWrite(d, "q", fmt.Sprint("v", i), inHand)}}, true
}

func (s *queueReference) readAll() any { return &request{wholeQueue("q")} }

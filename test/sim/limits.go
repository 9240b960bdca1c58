package sim

import (
	"fmt"
	"math/rand/v2"
	"strings"
)

// The documented limits, in bytes. They are not the product's constants, so that a change of those fails a test.
const (
	arenaLimit    = 4 << 10   // a string that is stored with its key
	loginLimit    = 16 << 10  // arguments and unread replies of a client without a login
	readsLimit    = 64 << 10  // unread replies to reads that are stored with a write
	replyLimit    = 512 << 10 // a write's stored reply
	batchLimit    = 512 << 10 // a log entry with several units
	inlineLimit   = 1 << 20   // a log entry that is stored in etcd
	recordLimit   = 1 << 20   // all stored replies of a connection
	inFlightLimit = 4 << 20   // unconfirmed requests of a connection
)

// overhead is more than a request or a log entry adds to a value.
const overhead = 1 << 10

// A shape is a kind of exchange, and the sizes at which it meets a limit.
type shape struct {
	name  string
	sizes []int
	build func(key string, size int) exchange
}

// around returns a size on each side of each limit. slack is what the product may add to a size.
func around(slack int, limits ...int) (sizes []int) {
	for _, limit := range limits {
		sizes = append(sizes, limit-slack, limit+1)
	}
	return sizes
}

// popSizes are those of replies.
var popSizes = around(0, loginLimit, readsLimit, replyLimit)

var shapes = []shape{
	{"pop", append(around(overhead, inlineLimit), popSizes...), func(key string, size int) exchange {
		return popExchange(key, size, encodeCommand("LPOP", key), "", "")
	}},
	{"blocking-pop", popSizes, func(key string, size int) exchange {
		return popExchange(key, size, encodeCommand("BLPOP", key, "0"), "", "*2\r\n"+encodeBulk(key))
	}},
	{"transaction", popSizes, func(key string, size int) exchange {
		return popExchange(key, size, "MULTI\r\n"+encodeCommand("LPOP", key)+"EXEC\r\n", "+OK\r\n+QUEUED\r\n", "*1\r\n")
	}},
	{"script", popSizes, func(key string, size int) exchange {
		return popExchange(key, size, encodeCommand("EVAL", "return redis.call('LPOP', KEYS[1])", "1", key), "", "")
	}},
	{"string", around(0, arenaLimit, loginLimit), stringExchange},
	{"read-and-pop", around(0, loginLimit, readsLimit), readExchange},
	{"pipeline", around(0, loginLimit, readsLimit, batchLimit, recordLimit), pipelineExchange},
	{"push", append(around(0, loginLimit), around(overhead, batchLimit, inlineLimit, inFlightLimit)...), pushExchange},
}

// exchange builds one whose key says what it is.
func (s shape) exchange(size int) exchange {
	key := fmt.Sprint("limits:", s.name, ":", size)
	x := s.build(key, size)
	x.key = key
	return x
}

// drawExchanges returns what a round can afford: each shape at a small size, and one at any size.
func drawExchanges(r *rand.Rand) (drawn []exchange) {
	unbounded := r.IntN(len(shapes))
	for i, s := range shapes {
		most := readsLimit + 1
		if i == unbounded {
			most = inlineLimit + 1
		}
		size := s.sizes[r.IntN(len(s.sizes))]
		for size > most {
			size = s.sizes[r.IntN(len(s.sizes))]
		}
		drawn = append(drawn, s.exchange(size))
	}
	return drawn
}

// queueExchange starts with a list of jobs, and ends with none of them. One more element stays, unless a pop runs twice.
func queueExchange(key string, jobs ...string) exchange {
	return exchange{
		before: dialogue{encodeCommand(append([]string{"RPUSH", key}, append(jobs, "last")...)...), fmt.Sprintf(":%d\r\n", len(jobs)+1)},
		after:  dialogue{encodeCommand("LRANGE", key, "0", "-1"), "*1\r\n" + encodeBulk("last")},
	}
}

// popExchange pops one job. The write's reply has size bytes, starts with header, and follows the earlier replies.
func popExchange(key string, size int, requests, earlier, header string) exchange {
	job := valueForReply(size-len(header), 0)
	x := queueExchange(key, job)
	x.during, x.tooLarge = dialogue{requests, earlier + header + encodeBulk(job)}, size > replyLimit
	return x
}

// readExchange reads a job, with a reply of size bytes, and then removes it.
func readExchange(key string, size int) exchange {
	job := valueForReply(size, 0)
	x := queueExchange(key, job)
	x.during = dialogue{encodeCommand("LINDEX", key, "0") + encodeCommand("LTRIM", key, "1", "-1"), encodeBulk(job) + "+OK\r\n"}
	x.tooLarge = size > readsLimit
	return x
}

// pipelineExchange has more pops than fit into two batches. Their replies have size bytes in all.
func pipelineExchange(key string, size int) exchange {
	jobs := make([]string, 300)
	var replies strings.Builder
	for i := range jobs {
		jobs[i] = valueForReply((size-replies.Len())/(len(jobs)-i), i)
		replies.WriteString(encodeBulk(jobs[i]))
	}
	x := queueExchange(key, jobs...)
	x.during = dialogue{strings.Repeat(encodeCommand("LPOP", key), len(jobs)), replies.String()}
	x.tooLarge = size > recordLimit
	return x
}

// stringExchange replaces a string of size bytes and gets the old one.
func stringExchange(key string, size int) exchange {
	old, next := randomValue(size, 0), randomValue(size, 1)
	return exchange{
		before: dialogue{encodeCommand("SET", key, old), "+OK\r\n"},
		during: dialogue{encodeCommand("SET", key, next, "GET"), encodeBulk(old)},
		after:  dialogue{encodeCommand("GET", key), encodeBulk(next)},
	}
}

// pushExchange pushes a job of size bytes. Most of the request is sent early, or flow control would keep it from
// reaching a primary whose answers are lost.
func pushExchange(key string, size int) exchange {
	job := randomValue(size, 0)
	request := encodeCommand("RPUSH", key, job)
	return exchange{
		before:   dialogue{requests: request[:size]},
		during:   dialogue{request[size:], ":1\r\n"},
		after:    dialogue{encodeCommand("LRANGE", key, "0", "-1"), "*1\r\n" + encodeBulk(job)},
		tooLarge: len(request) > inFlightLimit,
	}
}

// randomValue is incompressible, so it keeps its size in the log.
func randomValue(size, seed int) string {
	b := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{byte(seed), byte(seed >> 8), byte(size), byte(size >> 8), byte(size >> 16)}).Read(b) // never fails
	return string(b)
}

// valueForReply returns a value that has size bytes as a bulk string.
func valueForReply(size, seed int) string {
	return randomValue(size-len(fmt.Sprintf("$%d\r\n\r\n", size)), seed)
}

func encodeBulk(s string) string { return fmt.Sprintf("$%d\r\n%s\r\n", len(s), s) }

func encodeCommand(args ...string) string {
	b := fmt.Appendf(nil, "*%d\r\n", len(args))
	for _, arg := range args {
		b = append(b, encodeBulk(arg)...)
	}
	return string(b)
}

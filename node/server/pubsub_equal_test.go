package server

import (
	"testing"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// TestPubSubEqualsRedis plays scenes of publish/subscribe on a node and on a real redis-server. A
// reply to each name but the first, and a message, is "1<".
func TestPubSubEqualsRedis(t *testing.T) {
	redis := testenv.StartRedis(t)
	n := serve(t)
	commandtest.Play(t, n.addr, redis.Addr, map[string]string{
		"channels": `
			1> subscribe a b a
			1<
			1<
			2> subscribe a
			3> publish a hello
			1<
			2<
			3> publish b ""
			1<
			3> publish c nobody
			3> pubsub channels a
			3> pubsub numsub a b c
			3> pubsub numsub
			3> pubsub numpat
			1> unsubscribe a
			3> publish a x
			2<
			1> unsubscribe c
			1> unsubscribe
			1> unsubscribe
			1> get k
			3> pubsub channels`,
		"patterns": `
			1> psubscribe news.* h[ae]llo
			1<
			1> subscribe news.art
			3> publish news.art x
			1<
			1<
			3> publish hallo x
			1<
			3> publish hullo x
			3> pubsub numpat
			3> pubsub channels
			3> pubsub channels n*
			3> pubsub channels x*
			1> punsubscribe nosuch
			1> punsubscribe news.*
			3> publish news.art y
			1<
			1> punsubscribe
			1> punsubscribe
			1> unsubscribe news.art`,
		"shard channels": `
			1> ssubscribe a b
			1<
			2> subscribe a
			3> spublish a x
			1<
			3> publish a y
			2<
			3> pubsub shardchannels nosuch
			3> pubsub shardchannels b*
			3> pubsub shardnumsub a b c
			3> pubsub numsub a
			1> subscribe x
			1> sunsubscribe a
			1> sunsubscribe
			1> sunsubscribe
			1> unsubscribe`,
		"what a listener may send in RESP2": `
			1> subscribe a
			1> get k
			1> set k
			1> nosuch
			1> multi
			1> client id
			1> publish a x
			1> hello 3
			1> ping
			1> ping x
			1> ping x y
			1> reset
			1> ping
			1> get k
			3> pubsub channels
			1> ssubscribe s
			1> get k
			1> psubscribe p
			1> sunsubscribe
			1> punsubscribe
			1> get k
			1> subscribe a
			1> quit
			3> client list type nosuch`,
		"kill": `
			1> subscribe a
			2> ssubscribe a
			3> client kill type pubsub
			3> publish a x
			3> spublish a x
			3> client kill type pubsub`,
		"RESP3": `
			1> hello 3
			1> subscribe a
			1> psubscribe *
			1> ssubscribe s
			1> get k
			1> ping
			3> publish a x
			1<
			1<
			3> spublish s x
			1<
			1> unsubscribe
			1> unsubscribe
			1> pubsub numsub a
			1> punsubscribe
			1> punsubscribe
			1> sunsubscribe
			1> subscribe a
			1> hello 2
			1> get k`,
		"transactions": `
			2> subscribe a
			1> multi
			1> set k 1
			1> publish a x
			1> spublish s y
			1> exec
			2<
			1> multi
			1> ssubscribe s
			1> unsubscribe
			1> subscribe a
			1> ping
			1> get k
			1> exec
			1> ping
			3> publish a z
			1<
			2<`,
		"scripts": `
			2> subscribe a
			1> eval "return redis.call('publish', 'a', 'x')" 0
			2<
			1> eval "return redis.call('subscribe', 'a')" 0
			1> eval_ro "return redis.call('publish', 'a', 'x')" 0
			1> eval "return redis.call('pubsub', 'numsub', 'a')" 0`,
		"replies are off": `
			1? client reply off
			1> subscribe a
			1? get k
			3> publish a x
			1<
			1> unsubscribe
			1? ping
			1? client reply skip
			1> client reply on`,
		"mistakes": `
			1> subscribe
			1> publish a
			1> publish a b c
			1> pubsub
			1> pubsub nosuch
			1> pubsub channels a b
			1> pubsub shardchannels a b
			1> pubsub numpat x
			1> pubsub help`,
		"users": `
			4> acl setuser u on nopass +@all ~* resetchannels &a &p* &s
			1> auth u x
			1> subscribe a
			1> psubscribe p*
			1> ssubscribe s
			1> unsubscribe b
			2> auth u x
			2> publish a x
			1<
			2> publish pa x
			1<
			2> subscribe a
			3> auth u x
			3> subscribe pa
			4> acl setuser u &c
			4> pubsub numsub a pa
			4> acl setuser u resetchannels &a
			4~ get k
			4> pubsub numsub a pa
			4> acl deluser u
			4~ get k`,
	})
}

package server

import (
	"testing"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// TestTrackingEqualsRedis plays scenes of client-side caching on a node and on a real redis-server. What a
// client is told of changes is "1<".
func TestTrackingEqualsRedis(t *testing.T) {
	redis := testenv.StartRedis(t)
	n := serve(t)
	commandtest.Play(t, n.addr, redis.Addr, map[string]string{
		"what was read": `
			1> hello 3
			1> client tracking on
			1> client trackinginfo
			1> mget a b
			2> set a 1
			1<
			2> set a 2
			2> set b 1
			1<
			1> get a
			1> incr a
			1<
			1> exists a
			2> del a
			1<
			1> hget h f
			2> hset h f 1
			1<
			1> set k 1
			2> set k 2
			1> llen l
			2> flushall
			1<
			1> get x
			2> select 3
			2> set x 1
			1<
			1> client tracking off
			1> client tracking off
			1> get x
			2> set x 2
			1> client trackinginfo`,
		"own changes come behind the reply": `
			1> hello 3
			1> client tracking on
			1> get k
			1> multi
			1> set k 1
			1> get k
			1> set k 2
			1> ping
			1> exec
			1<
			1<
			1> get k
			1> flushall
			1<
			1> client tracking on noloop
			1> get k
			1> set k 1
			1> get k
			2> set k 2
			1<`,
		"prefixes": `
			1> hello 3
			1> client tracking on bcast prefix a: prefix b:
			1> client trackinginfo
			2> set a:1 x
			1<
			2> mset a:1 x c:1 x a:2 y
			1<
			2> set c:1 x
			1> set b:1 x
			1<
			1> client tracking on bcast prefix c:
			2> set c:1 y
			1<
			1> client tracking on bcast noloop prefix d
			1> set a:1 x
			2> multi
			2> set a:1 1
			2> del a:1
			2> set b:7 1
			2> exec
			1<
			1<
			2> flushall
			1<
			1> client tracking off
			3> hello 3
			3> client tracking on bcast
			3> client trackinginfo
			2> set anything x
			3<
			3> set x 1
			3<`,
		"in another one's place": `
			1> client tracking on redirect {2}
			2> subscribe __redis__:invalidate
			1> get k
			3> set k 1
			2<
			1> get k
			1> set k 1
			2<
			1> get k
			3> flushall
			2<
			4> hello 3
			1> client tracking on redirect {4}
			1> get k
			3> set k 2
			4<
			1> client tracking on
			1> get k
			3> set k 3
			2> ping`,
		"choosing": `
			1> hello 3
			1> client tracking on optin
			1> get a
			2> set a 1
			1> client caching yes
			1> client trackinginfo
			1> get a
			1> client trackinginfo
			1> get b
			2> mset b 1 a 1
			1<
			1> client caching yes
			1> multi
			1> get a
			1> get b
			1> exec
			2> set a 2
			1<
			2> set b 2
			1<
			1> client caching no
			1> client tracking off
			1> client tracking on optout
			1> get a
			1> client caching no
			1> client trackinginfo
			1> get b
			2> set b 1
			2> set a 1
			1<
			1> client caching yes`,
		"expiry": `
			1> hello 3
			1> client tracking on
			1> multi
			1> set k 1 px 20
			1> get k
			1> exec
			2~ get k
			1<
			1> client tracking off
			1> client tracking on bcast noloop
			2> set k 1 px 20
			1<
			2~ get k
			1<`,
		"mistakes": `
			1> client tracking
			1> client tracking maybe
			1> client tracking on nosuch
			1> client tracking on redirect
			1> client tracking on redirect x
			1> client tracking on redirect 123456789
			1> client tracking on redirect {2} redirect {2}
			1> client tracking on prefix a
			1> client tracking on bcast optin
			1> client tracking on optin optout
			1> client tracking on bcast prefix ab prefix a
			1> client tracking on bcast prefix ab
			1> client tracking on bcast prefix abc
			1> client tracking on
			1> client tracking off
			1> client tracking on optin
			1> client tracking on optout
			1> client caching maybe
			1> client caching no
			1> client caching
			1> client getredir
			1> client tracking off
			1> client caching yes
			1> client getredir
			1> reset
			1> client tracking on
			1> reset
			1> client trackinginfo`,
	})
}

// Since Redis 7.2, a client is tracked for the keys that its script reads, not for those it declares.
func TestTrackingInScriptsEqualsRedis(t *testing.T) {
	n, redis := serve(t), testenv.Redis8.Start(t)
	for _, addr := range []string{n.addr, redis.Addr} {
		commandtest.Dial(t, addr).Do("FUNCTION", "LOAD", `#!lua name=l
			redis.register_function{function_name='f', callback=function(_, a) return redis.call('get', a[1]) end, flags={'no-writes'}}`)
	}
	commandtest.Play(t, n.addr, redis.Addr, map[string]string{
		"declared keys": `
			3> subscribe __redis__:invalidate
			1> client tracking on redirect {3}
			1> eval "return redis.call('get', KEYS[1])" 2 a b
			2> set b 1
			3> ping
			2> set a 1
			3<
			1> eval "return 1" 2 a b
			2> set a 1
			1> eval "return redis.call('set', KEYS[1], 1)" 1 a
			2> set a 1
			1> eval_ro "return redis.call('get', KEYS[1])" 1 a
			2> set a 2
			3<
			3> ping`,
		"undeclared keys": `
			3> subscribe __redis__:invalidate
			1> client tracking on redirect {3}
			1> eval "return redis.call('mget', 'c', 'd')" 1 e
			2> set e 1
			2> set d 1
			3<
			2> set c 1
			3<
			1> multi
			1> eval "return redis.call('get', 'c')" 0
			1> exec
			2> set c 2
			3<
			1> eval "redis.call('get', 'c') return redis.call('incr', 'c')" 0
			3<
			3> ping`,
		"functions": `
			3> subscribe __redis__:invalidate
			1> client tracking on redirect {3}
			1> fcall f 1 f g
			1> fcall_ro f 1 f h
			2> set f 1
			2> set g 1
			3<
			2> set h 1
			3<
			3> ping`,
		"optin": `
			3> subscribe __redis__:invalidate
			1> client tracking on redirect {3} optin
			1> eval "return redis.call('get', 'i')" 0
			1> client caching yes
			1> eval "redis.call('get', 'j') return redis.call('get', 'k')" 1 i
			2> set i 1
			2> set j 1
			3<
			2> set k 1
			3<
			3> ping`,
	})
}

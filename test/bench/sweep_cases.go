package main

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
)

// A sweepCase is a row of the sweep. Its commands can be repeated without the data growing or shrinking.
type sweepCase struct {
	family   string
	commands string // separated by "; "
	pipeline int    // repetitions that are sent at once
	varies   bool   // the replies differ between calls or servers
}

// Pipelines are deep for small values, so that the commands outweigh the system calls and the commit.
const (
	smallPipeline = 512
	largePipeline = 32
)

// sweepFamilies has every family that the reference servers have, which excludes JSON, search and cluster.
// Scripts have a table of their own, too. A leading "~" marks commands whose replies vary.
var sweepFamilies = []struct {
	name         string
	small, large []string
}{
	{"string",
		[]string{"GET string64", "SET out $64", "INCR counter; DECR counter", "MGET string64 string64 missing string64",
			"MSET out $64 out2 $64", "INCRBYFLOAT float 1.5; INCRBYFLOAT float -1.5"},
		[]string{"GET string10000", "GET string1000000", "SET out $10000", "GETRANGE string1000000 500000 501000", "LCS string1000 string64"}},
	{"bitmap",
		[]string{"SETBIT bits 900 1; SETBIT bits 900 0", "BITFIELD_RO string64 GET u8 0 GET i16 100"},
		[]string{"BITCOUNT string1000000", "BITPOS zeros1000000 1", "BITOP AND out string1000000 zeros1000000"}},
	{"hyperloglog",
		[]string{"PFADD hll10 m1", "PFADD hll10000 m1"},
		[]string{"PFCOUNT hll10000 other-hll10000", "PFMERGE union hll10000 other-hll10000", "PFMERGE small-union hll1000 hll10"}},
	{"hash",
		[]string{"HGET hash10 m5", "HGETALL hash10", "HSET hash10 new v; HDEL hash10 new", "HSET hash1000 new v; HDEL hash1000 new",
			"HEXPIRE hash1000 1000 FIELDS 1 m5; HPERSIST hash1000 FIELDS 1 m5"},
		[]string{"HGETALL hash1000", "HGETALL hash10000", "~HSCAN hash1000 0 COUNT 100", "~HRANDFIELD hash1000 100"}},
	{"list",
		[]string{"LRANGE list10 0 -1", "LPUSH list10 new; LPOP list10", "RPUSH list1000 new; RPOP list1000", "RPUSH queue $64; BLPOP queue 0"},
		[]string{"LRANGE list1000 0 -1", "LPOS list1000 m900", "LINSERT list1000 BEFORE m500 new; LREM list1000 1 new"}},
	{"set",
		[]string{"SISMEMBER set1000 m5", "SMEMBERS set10", "SADD set1000 new; SREM set1000 new", "SUNION set10 other-set10"},
		[]string{"SMEMBERS set1000", "SINTER set1000 other-set1000", "SDIFF set1000 other-set1000", "SUNIONSTORE out set1000 other-set1000",
			"SINTERSTORE out integers500 other-integers500"}},
	{"sorted-set",
		[]string{"ZSCORE zset1000 m5", "ZRANK zset1000 m500", "ZRANGE zset10 0 -1 WITHSCORES", "ZADD zset1000 -1 new; ZPOPMIN zset1000",
			"ZRANGE zset1000 500000 +inf BYSCORE LIMIT 0 10", "ZUNION 2 zset10 other-zset10"},
		[]string{"ZRANGE zset1000 0 -1 WITHSCORES", "ZINTER 2 zset1000 other-zset1000", "ZDIFF 2 zset1000 other-zset1000", "ZUNIONSTORE out 2 zset1000 other-zset1000",
			"ZRANGESTORE out zset1000 0 99"}},
	{"geo",
		[]string{"GEODIST geo1000 m1 m2", "~GEOPOS geo10 m1", "GEOADD geo10 13.5 52.5 new; ZREM geo10 new"},
		[]string{"GEOSEARCH geo1000 FROMLONLAT 13.5 52.5 BYRADIUS 20 km ASC"}},
	{"stream",
		[]string{"~XADD events MAXLEN ~ 1000 * field $64", "XREAD STREAMS stream10 0"},
		[]string{"XRANGE stream1000 - +", "XGROUP CREATE stream1000 g 0; XREADGROUP GROUP g c COUNT 100 STREAMS stream1000 >; XGROUP DESTROY stream1000 g"}},
	{"generic",
		[]string{"EXISTS string64", "EXPIRE string64 1000; PERSIST string64", "~SCAN 0", "KEYS hash*"},
		[]string{"SORT_RO list1000 ALPHA", "COPY hash1000 out REPLACE", "~DUMP zset1000"}},
	{"transactions",
		[]string{"MULTI; GET string64; SET out $64; EXEC", "WATCH string64; UNWATCH"},
		[]string{"MULTI; GET string10000; LRANGE list1000 0 -1; EXEC"}},
	{"scripting",
		[]string{"EVAL return(redis.call('GET',KEYS[1])) 1 string64", "FCALL get 1 string64"},
		[]string{"EVAL return(redis.call('LRANGE',KEYS[1],0,-1)) 1 list1000"}},
	{"pubsub",
		[]string{"PUBLISH channel $64", "SUBSCRIBE channel; UNSUBSCRIBE channel"},
		[]string{"PUBLISH channel $10000"}},
	{"connection",
		[]string{"PING", "~CLIENT INFO"},
		[]string{"ECHO $10000"}},
	{"server",
		[]string{"~DBSIZE", "CONFIG GET maxmemory", "ACL WHOAMI", "~COMMAND INFO get"},
		[]string{"~INFO"}},
}

func sweepCases() []sweepCase {
	var cases []sweepCase
	for _, f := range sweepFamilies {
		add := func(rows []string, pipeline int) {
			for _, row := range rows {
				commands, varies := strings.CutPrefix(row, "~")
				cases = append(cases, sweepCase{f.name, commands, pipeline, varies})
			}
		}
		add(f.small, smallPipeline)
		add(f.large, largePipeline)
	}
	return cases
}

// sweepArgument replaces $N with N bytes that do not compress, the same every time.
func sweepArgument(word string) []byte {
	size, err := strconv.Atoi(word[1:])
	if word[0] != '$' || err != nil {
		return []byte(word)
	}
	value, random := make([]byte, size), rand.NewPCG(uint64(size), 0)
	for i := range value {
		value[i] = byte(random.Uint64())
	}
	return value
}

// sweepData returns the commands that create the keys. A key named other-X shares half of its members with X.
func sweepData() []string {
	commands := []string{
		"SETBIT zeros1000000 7999999 1",
		"FUNCTION LOAD #!lua\tname=sweep\nredis.register_function('get',function(keys)return(redis.call('GET',keys[1]))end)",
	}
	add := func(format string, args ...any) { commands = append(commands, fmt.Sprintf(format, args...)) }
	for _, size := range []int{64, 1000, 10_000, 1_000_000} {
		add("SET string%d $%[1]d", size)
	}
	random := rand.New(rand.NewPCG(1, 0))
	for _, size := range []int{10, 1000} {
		for i := range size {
			add("HSET hash%d m%d $16", size, i)
			add("RPUSH list%d m%d", size, i)
			add("SADD set%d m%d", size, i)
			add("SADD other-set%d m%d", size, i+size/2)
			add("ZADD zset%d %d.5 m%d", size, random.IntN(1e6), i)
			add("ZADD other-zset%d %d.5 m%d", size, random.IntN(1e6), i+size/2)
			add("GEOADD geo%d %f %f m%d", size, 13+random.Float64(), 52+random.Float64(), i)
			add("XADD stream%d %d-1 kind order payload $64", size, i)
			add("PFADD hll%d m%d", size, i)
		}
	}
	for i := range 500 {
		add("SADD integers500 %d", i)
		add("SADD other-integers500 %d", i+250)
	}
	for i := range 10_000 {
		add("HSET hash10000 m%d $16", i)
		add("PFADD hll10000 m%d", i)
		add("PFADD other-hll10000 m%d", i+5000)
	}
	return commands
}

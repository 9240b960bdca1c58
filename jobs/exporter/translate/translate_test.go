package translate

import (
	"bytes"
	"regexp"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/wal"
)

// Real servers check the accepted effects in TestServersFollowExportedEffects (data/command).
func TestEntry(t *testing.T) {
	lengths := regexp.MustCompile(`[*$]\d+\r\n`)
	for _, tt := range []struct{ target, effects, want, refusal string }{
		{"redis-7.0", "SET k v; STATE.R x", "SELECT 1 SET k v", ""},
		{"redis-7.0", "IMPORT BEGIN; STATE.ADDSCRIPT x", "", ""},
		{"redis-7.0", "INCR a; FLUSHALL", "MULTI SELECT 1 INCR a FLUSHALL EXEC", ""},
		{"redis-7.0", "XCLAIM s g c 0 TIME 5", "SELECT 1 XGROUP CREATECONSUMER s g c", ""},
		{"redis-7.0", "XADD s 1-1 a b ACKED c", "SELECT 1 XADD s 1-1 a b ACKED c", ""},
		{"redis-7.0", "ZUNIONSTORE d 1 COUNT", "SELECT 1 ZUNIONSTORE d 1 COUNT", ""},
		{"valkey-9.1", "ZADD 0x1 0x10 0x2 Infinity b", "SELECT 1 ZADD 0x1 16 0x2 +inf b", ""},
		{"valkey-9.1", "ZREMRANGEBYSCORE z ( 1e400", "SELECT 1 ZREMRANGEBYSCORE z (0 +inf", ""},
		{"valkey-9.1", "ZRANGESTORE d z (0x1 .5 byscore", "SELECT 1 ZRANGESTORE d z (1 0.5 byscore", ""},
		{"valkey-9.1", "ZRANGESTORE d z (0x1 + BYLEX", "SELECT 1 ZRANGESTORE d z (0x1 + BYLEX", ""},
		{"valkey-9.1", "ZINTERSTORE d 1 0x1 WEIGHTS 0x2", "SELECT 1 ZINTERSTORE d 1 0x1 WEIGHTS 2", ""},
		{"valkey-9.1", "BITFIELD k\x00x SET i8\x00x 0 1", "SELECT 1 BITFIELD k\x00x SET i8 0 1", ""},
		{"redis-7.4", "HSETEX h PXAT 9 FIELDS 2 a 1 b 2", "MULTI SELECT 1 HSET h a 1 b 2 HPEXPIREAT h 9 FIELDS 2 a b EXEC", ""},
		{"redis-8.8", "HPERSIST h FIELDS 1 a", "MULTI SELECT 1 HPEXPIREAT h 60000000000000 FIELDS 1 a HPERSIST h FIELDS 1 a EXEC", ""},
		{"redis-8.0+json", "JSON.SET j $ 1", "SELECT 1 JSON.SET j $ 1", ""},
		{"redis-8.8", "SET k v; JSON.SET j $ 1", "", `redis-8.8: JSON.SET, on key "j" of database 1`},
		{"valkey-9.1+json", "JSON.MERGE j $ 1", "", "JSON.MERGE"},
		{"valkey-8.1", "HPEXPIREAT h 9 FIELDS 1 a", "", "hash fields with an expiry"},
		{"redis-7.4", "HSETEX h KEEPTTL FIELDS 1 a 1", "", "KEEPTTL"},
		{"valkey-9.1", "BITOP ONE d a", "", `BITOP ONE, on key "d"`},
		{"redis-8.0", "XTRIM s MAXLEN = 1 ACKED", "", "XTRIM ACKED"},
		{"redis-8.6", "ZINTERSTORE d 1 z AGGREGATE count", "", "AGGREGATE COUNT"},
		{"valkey-9.1", "XIDMPRECORD s p i 1-1", "", "XIDMPRECORD"},
		{"redis-7.0", "HGETDEL h FIELDS 1 a", "", "HGETDEL"},
		{"redis-7.0", "MOVE k 4", "", "database 4"},
		{"redis-7.0", "COPY a b DB 5 REPLACE", "", "database 5"},
		{"redis-7.0", "SWAPDB 6 0", "", "database 6"},
		{"redis-8.8", "FUNCTION LOAD server.register_function()", "", "function library"},
		{"redis-8.8", "STATE.MIGRATE; SET hidden v", "", "resharding"},
		{"redis-8.8", "NOSUCH k", "", "NOSUCH"},
	} {
		target, err := Parse(tt.target)
		if target.Databases = 4; err != nil || target.String() != tt.target {
			t.Fatalf("%s: %v, %v", tt.target, target, err)
		}
		var u wal.Unit
		for effect := range bytes.SplitSeq([]byte(tt.effects), []byte(";")) {
			u.Add(1, bytes.Fields(effect)...)
		}
		stream, err := target.Entry(u.AppendTo(nil))
		got := strings.Join(strings.Fields(lengths.ReplaceAllString(string(stream), "")), " ")
		if got != tt.want || (err == nil) != (tt.refusal == "") || err != nil && !strings.Contains(err.Error(), tt.refusal) {
			t.Errorf("%s for %s: %q, %v; want %q, %q", tt.effects, tt.target, got, err, tt.want, tt.refusal)
		}
	}
}

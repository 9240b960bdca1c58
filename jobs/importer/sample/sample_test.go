package sample

import (
	"errors"
	"net"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/jobs/importer/wire"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestCompare(t *testing.T) {
	server := testenv.Redis74.Start(t)
	var conns [2]*wire.Conn
	for db := range conns {
		nc, err := net.Dial("tcp", server.Addr)
		if err != nil {
			t.Fatal(err)
		}
		conns[db] = wire.NewConn(t.Context(), nc)
		if err := conns[db].Select(db); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct{ both, harmless, change string }{
		{"PING", "", "SET k v"}, {"SET k v", "", "DEL k"}, {"SET k v", "", "SET k w"}, {"SET k v", "", "DEL k;RPUSH k v"},
		{"SET k v", "", "EXPIRE k 9000"}, {"SET k v EX 9000", "", "EXPIRE k 99000"}, {"SET k v EX 9000", "", "EXPIRE k 900"},
		{"SETRANGE k 90000 a", "", "SETRANGE k 90000 b"}, {"PFADD k a", "PFCOUNT k;PFDEBUG TODENSE k", "PFADD k b"},
		{"RPUSH k a b", "", "RPOPLPUSH k k"}, {"SADD k a b", "SREM k a;SADD k a", "SREM k a;SADD k c"}, {"SADD k a", "", "SADD k b"},
		{"ZADD k 0.1 a", "", "ZADD k 0.2 a"}, {"HSET k f 1", "", "HSET k f 2"}, {"HSET k f 1;HEXPIRE k 9000 FIELDS 1 f", "", "HPERSIST k FIELDS 1 f"},
		{"XADD k 1 f v", "", "XADD k MAXLEN 1 2 f v"}, {"XADD k 1 f v;XGROUP CREATE k g 0", "", "XGROUP SETID k g $"},
	} {
		run := func(conn *wire.Conn, script string) error {
			for command := range strings.SplitSeq(strings.Trim(script, ";"), ";") {
				if _, err := conn.Do(strings.Fields(command)...); err != nil {
					t.Fatal(command, err)
				}
			}
			return Compare(conns[0], conns[1], []string{"none", "k"}, Options{FieldsExpire: strings.Contains(c.both, "HEXPIRE")})
		}
		if err := errors.Join(run(conns[0], "FLUSHALL;"+c.both+";COPY k k DB 1"), run(conns[1], "PING;"+c.harmless)); err != nil {
			t.Errorf("%s: %v", c.both, err)
		}
		if d, ok := errors.AsType[*Difference](run(conns[1], c.change)); !ok || d.Key != "k" {
			t.Errorf("%s: %s goes unnoticed", c.both, c.change)
		}
	}
}

package postgres

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"golang.org/x/sync/errgroup"

	"github.com/redoubtdb/redoubt/internal/slot"
	"github.com/redoubtdb/redoubt/jobs/changes"
	"github.com/redoubtdb/redoubt/test/testenv"
	"github.com/redoubtdb/redoubt/wal"
)

var quiet = slog.New(slog.DiscardHandler)

func at(seq uint64) changes.Position { return changes.Position{Entry: wal.Position{Seq: seq}} }

func batch(from, to uint64) changes.Batch {
	b := changes.Batch{From: at(from), To: at(to)}
	for seq := from + 1; seq <= to; seq++ {
		b.Changes = append(b.Changes, changes.Change{Position: at(seq), Seq: seq, Time: time.Now(), Cause: "client", User: "ann",
			Effects: []changes.Effect{{Command: []changes.Bytes{[]byte("FLUSHALL")}}}})
	}
	return b
}

// shardedBatch has the next entry of each given shard in turn. A change's client names its shard and entry.
func shardedBatch(t *testing.T, seqs [2]uint64, shards ...int) changes.Batch {
	position := func() changes.Position {
		text := "0:" + at(seqs[0]).String()
		if seqs[1] > 0 {
			text += ",1:" + at(seqs[1]).String()
		}
		p, err := changes.ParsePosition(text)
		is(t, err, nil)
		return p
	}
	b := changes.Batch{From: position()}
	for _, shard := range shards {
		seqs[shard]++
		c, slots := batch(seqs[shard]-1, seqs[shard]).Changes[0], slot.SetOf(slot.Range{First: shard, Last: shard})
		c.Position, c.Shard, c.Client, c.Effects[0].Slots = position(), &shard, fmt.Sprint(shard, ":", c.Seq), &slots
		b.Changes, b.To = append(b.Changes, c), c.Position
	}
	return b
}

func is(t *testing.T, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Fatalf("%v, want %v", err, want)
	}
}

func TestSink(t *testing.T) {
	server := testenv.StartPostgres(t)
	direct := testenv.PostgresURL(server.Addr)
	// With one server connection, every client inherits the session of the previous one. With three, it may change
	// between transactions.
	for name, url := range map[string]string{
		"direct":                direct,
		"one pooled connection": testenv.PostgresURL(server.StartPgBouncer("transaction", 1)),
		"three pooled":          testenv.PostgresURL(server.StartPgBouncer("transaction", 3)),
	} {
		t.Run(name, func(t *testing.T) { testSink(t, direct, url) })
	}
	t.Run("statement pooling", func(t *testing.T) {
		s, err := New(testenv.PostgresURL(server.StartPgBouncer("statement", 1)), "t", "a", quiet)
		is(t, err, nil)
		defer s.Close()
		if _, err := s.Position(t.Context()); !errors.Is(err, changes.ErrOptions) || !strings.Contains(err.Error(), "pool_mode") {
			t.Fatal(err)
		}
	})
}

// testSink tests sinks that connect to url. It checks the results over direct.
func testSink(t *testing.T, direct, url string) {
	ctx := t.Context()
	db, err := pgx.Connect(ctx, direct)
	is(t, err, nil)
	defer db.Close(ctx)
	exec := func(t *testing.T, sql string) {
		t.Helper()
		_, err := db.Exec(ctx, sql)
		is(t, err, nil)
	}
	expect := func(t *testing.T, sql, want string) {
		t.Helper()
		var got string
		if err := db.QueryRow(ctx, sql).Scan(&got); err != nil || got != want {
			t.Fatalf("%s, %v; want %s", got, err, want)
		}
	}
	open := func(t *testing.T, url, table, stream string) *Sink {
		s, err := New(url, table, stream, quiet)
		is(t, err, nil)
		t.Cleanup(func() { s.Close() })
		return s
	}
	begun := func(t *testing.T, table string) *Sink {
		s := open(t, url, table, "a")
		_, err := s.Position(ctx)
		is(t, errors.Join(err, s.Begin(ctx, at(0))), nil)
		return s
	}

	exec(t, `DROP SCHEMA IF EXISTS public, other CASCADE; DROP USER IF EXISTS runner; CREATE SCHEMA public; GRANT USAGE ON SCHEMA public TO PUBLIC`)

	t.Run("restarts", func(t *testing.T) {
		begun(t, "again").Close()
		for seq := range uint64(3) {
			s := open(t, url, "again", "a")
			p, err := s.Position(ctx)
			is(t, errors.Join(err, s.Deliver(ctx, batch(0, seq+1)), s.Close()), nil)
			if *p != at(seq) || s.Written() != 1 {
				t.Fatalf("run %d starts at %v and writes %d rows", seq, p, s.Written())
			}
		}
		expect(t, `SELECT string_agg(seq::text, ' ' ORDER BY seq) FROM again`, "1 2 3")
	})
	t.Run("two runners interleave shards differently", func(t *testing.T) {
		s := begun(t, "sharded")
		is(t, s.Deliver(ctx, batch(0, 2)), nil) // before the cluster was sharded
		is(t, s.Deliver(ctx, shardedBatch(t, [2]uint64{2, 0}, 1, 1, 0)), nil)
		is(t, s.Deliver(ctx, shardedBatch(t, [2]uint64{2, 0}, 0, 0, 1)), nil)
		is(t, s.Deliver(ctx, batch(2, 3)), nil)
		is(t, s.Deliver(ctx, shardedBatch(t, [2]uint64{3, 3}, 0, 0)), changes.ErrMoved)
		is(t, s.Deliver(ctx, shardedBatch(t, [2]uint64{3, 2}, 1)), nil)
		expect(t, `SELECT string_agg(concat(seq, '=', client), ' ' ORDER BY seq) FROM sharded`, "1= 2= 3=1:1 4=1:2 5=0:3 6=0:4 7=1:3")
		expect(t, `SELECT after::text FROM sharded WHERE seq = 7`, `[{"slots": "1"}]`)
		expect(t, `SELECT seq || ' ' || position FROM sharded_position`, "7 0:4-0-0000000000000000,1:3-0-0000000000000000")
	})
	t.Run("sessions are shared with other clients", func(t *testing.T) {
		s := begun(t, "shared")
		other, err := pgconn.Connect(ctx, url)
		is(t, err, nil)
		defer other.Close(ctx)
		run := func(sql string) []*pgconn.Result {
			results, err := other.Exec(ctx, sql).ReadAll()
			is(t, err, nil)
			return results
		}
		run(`CREATE SCHEMA other; SET search_path TO other`)
		defer run(`RESET search_path`)
		_, err = s.Position(ctx)
		is(t, errors.Join(err, s.Deliver(ctx, batch(0, 1))), nil)
		expect(t, `SELECT count(*)::text FROM public.shared`, "1")
		left := run(`SELECT concat_ws(' ', current_setting('statement_timeout'), current_setting('idle_in_transaction_session_timeout'),
			(SELECT count(*) FROM pg_prepared_statements), (SELECT count(*) FROM pg_locks WHERE locktype = 'advisory'))`)
		if got := string(left[0].Rows[0][0]); got != "0 0 0 0" {
			t.Errorf("timeouts, prepared statements and advisory locks left in the session: %s", got)
		}
	})
	t.Run("deltas", func(t *testing.T) {
		b := batch(0, 1)
		b.Changes[0].Effects[0].Deltas = []changes.Delta{{Key: []byte("k"), Type: "list", Edit: changes.Edit{Length: 2, Splices: []changes.Splice{{At: 1, Insert: []changes.Bytes{[]byte("b")}}}}}}
		is(t, begun(t, "deltas").Deliver(ctx, b), nil)
		expect(t, `SELECT after->0->>'splices' FROM deltas`, `[{"at": 1, "insert": ["b"]}]`)
	})
	t.Run("JSON documents", func(t *testing.T) {
		b, document := batch(0, 2), []byte(`{"n":18446744073709551615,"s":["\u0000","\\u0000","\\\u0000"]}`)
		b.Changes[0].Values = []changes.Value{{Key: []byte("k"), Type: "ReJSON-RL", Value: document}}
		patch := []changes.Operation{{Op: "add", Path: "/\x00", Value: document}}
		b.Changes[1].Effects[0].Deltas = []changes.Delta{{Key: []byte("k"), Type: "ReJSON-RL", Edit: changes.Edit{JSONPatch: patch}}}
		is(t, begun(t, "documents").Deliver(ctx, b), nil)
		stored := strings.ReplaceAll(`{"n": 18446744073709551615, "s": ["?", "\\u0000", "\\?"]}`, "?", "\ufffd")
		expect(t, `SELECT after->0->>'value' FROM documents WHERE seq = 1`, stored)
		expect(t, `SELECT after->0->'json_patch'->0->>'value' FROM documents WHERE seq = 2`, stored)
	})
	t.Run("runners whose batches overlap", func(t *testing.T) {
		var g errgroup.Group
		var runners []*Sink
		for _, step := range []uint64{2, 3, 4, 5} {
			s := open(t, url, "public.order", "a")
			runners = append(runners, s)
			g.Go(func() error {
				if _, err := s.Position(ctx); err != nil {
					return err
				}
				err := s.Begin(ctx, at(0))
				if errors.Is(err, changes.ErrMoved) {
					err = nil
				}
				for seq := uint64(0); seq < 120 && err == nil; seq += step {
					err = s.Deliver(ctx, batch(seq, seq+step))
				}
				return err
			})
		}
		is(t, g.Wait(), nil)
		expect(t, `SELECT count(*) || ' ' || max(seq) FROM "order"`, "120 120")
		if sum := runners[0].Written() + runners[1].Written() + runners[2].Written() + runners[3].Written(); sum != 120 {
			t.Errorf("the runners report %d rows", sum)
		}
	})
	t.Run("rows and position go together", func(t *testing.T) {
		s := begun(t, "whole")
		exec(t, `ALTER TABLE whole_position ADD CHECK (seq < 2)`)
		if err := s.Deliver(ctx, batch(0, 2)); err == nil {
			t.Fatal("the position was not written, and that is no error")
		}
		expect(t, `SELECT count(*)::text FROM whole`, "0")
	})
	t.Run("no gap is left", func(t *testing.T) {
		s := begun(t, "gap")
		is(t, s.Begin(ctx, at(5)), changes.ErrMoved)
		is(t, s.Deliver(ctx, batch(1, 2)), changes.ErrMoved)
		_, err := open(t, url, "gap", "b").Position(ctx)
		is(t, err, changes.ErrOptions)
		exec(t, `DROP TABLE gap`)
		_, err = s.Position(ctx)
		is(t, err, changes.ErrOptions)
	})
	t.Run("with the least rights", func(t *testing.T) {
		begun(t, "few")
		exec(t, `CREATE USER runner; GRANT INSERT ON few TO runner; GRANT SELECT, INSERT, UPDATE ON few_position TO runner`)
		s := open(t, strings.Replace(url, "test@", "runner@", 1), "few", "a")
		_, err := s.Position(ctx)
		is(t, errors.Join(err, s.Deliver(ctx, batch(0, 1))), nil)
	})
	t.Run("any bytes", func(t *testing.T) {
		b, key := batch(0, 1), changes.Bytes("k\x00")
		b.Changes[0].Effects = []changes.Effect{
			{Keys: []changes.Bytes{key}, Command: []changes.Bytes{[]byte("DEL"), key}, Expired: true},
		}
		b.Changes[0].Values = []changes.Value{{Key: key, Type: "none"}}
		is(t, begun(t, "odd").Deliver(ctx, b), nil)
		expect(t, `SELECT string_agg(concat_ws(' ', op, keys[1], command, after->0->>'type', cause, username), '; ' ORDER BY effect) FROM odd`,
			`DEL \x6b00 ["DEL", {"base64": "awA="}] none expiry`)
	})
	t.Run("large values", func(t *testing.T) {
		set := func(seq uint64, value []byte) changes.Batch {
			b := batch(seq-1, seq)
			b.Changes[0].Effects = []changes.Effect{{Keys: []changes.Bytes{[]byte("k")}, Command: []changes.Bytes{[]byte("SET"), []byte("k"), value}}}
			return b
		}
		const size = 33 << 20
		s, value := begun(t, "large"), bytes.Repeat([]byte("v"), size)
		b := set(1, value)
		b.Changes[0].Values = []changes.Value{{Key: []byte("k"), Type: "string", Value: changes.JSON(changes.Bytes(value))}}
		is(t, s.Deliver(ctx, b), nil)
		expect(t, `SELECT concat_ws(' ', length(command->>2), length(after->0->>'value')) FROM large`, fmt.Sprint(size, size))

		is(t, s.Deliver(ctx, set(2, make([]byte, maxCell))), errTooLarge)
		expect(t, `SELECT (SELECT count(*) FROM large) || ' ' || seq FROM large_position`, "1 1")
	})
}

func TestRefusalsShowNoPassword(t *testing.T) {
	for _, c := range [][2]string{
		{"postgres://u:hunter2@127.0.0.1:x/db", "t"}, {"postgres://127.0.0.1/db?password=hunter2&sslmode=x", "t"},
		{"postgres://127.0.0.1/db", `t"; --`}, {"postgres://127.0.0.1/db", strings.Repeat("t", 55)},
	} {
		if _, err := New(c[0], c[1], "a", quiet); !errors.Is(err, changes.ErrOptions) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%v: %v", c, err)
		}
	}
}

package postgres

import (
	"bytes"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"golang.org/x/sync/errgroup"

	"github.com/redoubtdb/redoubt/internal/app/changes"
	"github.com/redoubtdb/redoubt/internal/test/testenv"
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

func is(t *testing.T, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Fatalf("%v, want %v", err, want)
	}
}

func TestSink(t *testing.T) {
	ctx, url := t.Context(), testenv.PostgresURL(testenv.StartPostgres(t).Addr)
	db, err := pgx.Connect(ctx, url)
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

	t.Run("runners whose batches overlap", func(t *testing.T) {
		var g errgroup.Group
		for _, step := range []uint64{2, 3, 4, 5} {
			s := open(t, url, "public.order", "a")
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
		b, key, huge := batch(0, 1), changes.Bytes("k\x00"), bytes.Repeat([]byte("k"), maxCell)
		b.Changes[0].Effects = []changes.Effect{
			{Keys: []changes.Bytes{key}, Command: []changes.Bytes{[]byte("DEL"), key}, Expired: true},
			{Keys: []changes.Bytes{huge}, Command: []changes.Bytes{[]byte("DEL"), huge}},
		}
		b.Changes[0].Values = []changes.Value{{Key: key, Type: "none"}}
		is(t, begun(t, "odd").Deliver(ctx, b), nil)
		expect(t, `SELECT string_agg(concat_ws(' ', op, keys[1], command, after->0->>'type', cause, username), '; ' ORDER BY effect) FROM odd`,
			`DEL \x6b00 ["DEL", {"base64": "awA="}] none expiry; DEL client ann`)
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

package command

import (
	"bytes"
	"testing"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/resp"
)

func BenchmarkReadOneField(b *testing.B) {
	table, c := NewTable(Data()), &Ctx{KS: keyspace.New(keyspace.Config{}), Mode: Replay, Out: &resp.Writer{}}
	run := func(args [][]byte) {
		c.Args, c.Out.B = args, c.Out.B[:0]
		c.Cmd, _ = table.Lookup(args)
		c.Cmd.Handler(c)
	}
	run(bytes.Fields([]byte("JSON.SET doc $ {}")))
	for _, n := range "0123456789" {
		run(bytes.Fields([]byte("HSET hash field" + string(n) + " some-word")))
		run(bytes.Fields([]byte(`JSON.SET doc $["field` + string(n) + `"] "some-word"`)))
	}
	for name, request := range map[string]string{"HGET": "HGET hash field5", "JSON.GET": "JSON.GET doc $.field5"} {
		b.Run(name, func(b *testing.B) {
			for args := bytes.Fields([]byte(request)); b.Loop(); {
				run(args)
			}
		})
	}
}

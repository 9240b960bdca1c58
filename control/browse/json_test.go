package browse

import (
	"net"
	"strings"
	"testing"

	"github.com/tidwall/redcon"

	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/resp"
)

// serveData answers one connection from a keyspace, because no Redis of the tests has JSON. Any other command gets 0.
func serveData(nc net.Conn) {
	table, ks, requests := command.NewTable(command.Data()), keyspace.New(keyspace.Config{}), redcon.NewReader(nc)
	for request, err := requests.ReadCommand(); err == nil; request, err = requests.ReadCommand() {
		var out resp.Writer
		if cmd, err := table.Lookup(request.Args); err != nil {
			out.Int(0)
		} else {
			cmd.Handler(&command.Ctx{Args: request.Args, Cmd: cmd, KS: ks, Mode: command.Replay, Out: &out})
		}
		if _, err := nc.Write(out.B); err != nil {
			return
		}
	}
}

func TestDocumentInPages(t *testing.T) {
	t.Parallel()
	client, server := net.Pipe()
	go serveData(server) // until the client closes
	b, err := Open(t.Context(), client, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	long := strings.Repeat("€", stringPage)
	if _, err := b.conn.Do("JSON.SET", "k", "$", `{"z":"`+long+`","a":[]}`); err != nil {
		t.Fatal(err)
	}
	var pages []string
	for cursor := ""; len(pages) == 0 || cursor != ""; {
		v, err := b.Read("k", cursor)
		if err != nil || v.Type != "ReJSON-RL" || v.Length != 2 {
			t.Fatalf("%+v: %v", v, err)
		}
		pages, cursor = append(pages, v.Items[0].Value.Text), v.Next
	}
	if got := strings.Join(pages, ""); len(pages) != 4 || got != "{\n  \"z\": \""+long+"\",\n  \"a\": []\n}" {
		t.Errorf("%d pages: %.50s", len(pages), got)
	}
}

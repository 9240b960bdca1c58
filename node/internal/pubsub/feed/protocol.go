// Package feed brings a node the messages that are published on the other nodes of a cluster.
//
// A node that has subscribers keeps one connection, a feed, to every other node. On it, it names the channels and
// patterns of its subscribers, and receives each matching message once and in the order of publication. A node
// without subscribers has no feeds. A feed joins two processes whatever their roles, so a planned failover does not
// affect it. Messages are never forwarded a second time.
//
// Hub is the receiving side. It guarantees that a message published after Want has returned true is either
// delivered or reported as missed. The sending side is in package broker.
//
// # Protocol
//
// Both sides send arrays of bulk strings. The receiver's requests are
//
//	Subscribe    kind  name
//	Unsubscribe  kind  name
//	Sync         replay
//
// and the sender's records are
//
//	seq  Message  channel   text
//	seq  Synced   complete  ""
//	seq  End      ""        ""
//
// Messages flow from the first Sync on. If that has replay "1", the sender first repeats the matching messages since
// its process started, and answers complete "0" if it no longer has them all. Synced confirms all requests before a
// Sync. End follows the last message of a process that shuts down. The receiver ignores seq.
package feed

import (
	"fmt"

	"github.com/redoubtdb/redoubt/node/internal/pubsub"
	"github.com/redoubtdb/redoubt/node/resp"
)

// The kinds of requests.
const (
	Subscribe   = '+'
	Unsubscribe = '-'
	Sync        = '?'
)

// The kinds of records.
const (
	Message = "M"
	Synced  = "A"
	End     = "E"
)

// Topic is a channel or a pattern.
type Topic struct {
	Kind pubsub.Kind
	Name string
}

// Request is what the receiver of a feed sends.
type Request struct {
	Op     byte
	Topic  Topic // of Subscribe and Unsubscribe
	Replay bool  // of Sync
}

// Flag is the text of a boolean.
func Flag(set bool) []byte {
	if set {
		return []byte("1")
	}
	return []byte("0")
}

func (r Request) write(w *resp.Writer) {
	if r.Op == Sync {
		w.BulkStrings([]string{string(r.Op), string(Flag(r.Replay))})
		return
	}
	w.BulkStrings([]string{string(r.Op), string(Flag(r.Topic.Kind == pubsub.Pattern)), r.Topic.Name})
}

// ParseRequest decodes a request.
func ParseRequest(words [][]byte) (Request, error) {
	if len(words) >= 2 && len(words[0]) == 1 {
		switch op, flag := words[0][0], string(words[1]) == "1"; {
		case op == Sync && len(words) == 2:
			return Request{Op: op, Replay: flag}, nil
		case (op == Subscribe || op == Unsubscribe) && len(words) == 3:
			r := Request{Op: op, Topic: Topic{Kind: pubsub.Channel, Name: string(words[2])}}
			if flag {
				r.Topic.Kind = pubsub.Pattern
			}
			return r, nil
		}
	}
	return Request{}, fmt.Errorf("feed: invalid request of %d words", len(words))
}

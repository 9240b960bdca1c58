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
//
// # Subscribers that move
//
// A process numbers its messages from 1. If the receiver has asked for that when it opened the feed, the sender appends a
// number to the kind of a record, as in "M17": that of the message, or in other records that of the last one. Older
// nodes do neither. So a primary knows the Position of its subscribers in the messages of each node, and the next primary can
// continue from there (Hub.CatchUp). That takes a longer Sync, and more records:
//
//	Sync  replay  all  after
//
//	seq  Resent   channel   text
//	seq  Synced   complete  resent
//	seq  Reached  ""        ""
//
// While the last Sync has all "1", the sender sends every message, whatever the topics. Unless after is empty, it first
// sends all messages after that number as Resent, and answers resent "1" if it still had them all. With replay "1", it resends
// its first messages only as long as it would replay them. Reached only carries a number.
// A process that has sent End accepts new feeds for such a Sync, which it answers with End again.
package feed

import (
	"fmt"
	"strconv"

	"github.com/redoubtdb/redoubt/internal/resp"
	"github.com/redoubtdb/redoubt/node/pubsub"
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
	Resent  = "R"
	Reached = "P"
)

// Numbered is the kind of a record with a number.
func Numbered(kind string, number uint64) string { return kind + strconv.FormatUint(number, 10) }

// parseKind is the inverse of Numbered. The kind of an invalid word is "".
func parseKind(word []byte) (kind string, number uint64, numbered bool) {
	if len(word) <= 1 {
		return string(word), 0, false
	}
	number, err := strconv.ParseUint(string(word[1:]), 10, 64)
	if err != nil {
		return "", 0, false
	}
	return string(word[:1]), number, true
}

// Topic is a channel or a pattern.
type Topic struct {
	Kind pubsub.Kind
	Name string
}

// Request is what the receiver of a feed sends.
type Request struct {
	Op    byte
	Topic Topic // of Subscribe and Unsubscribe

	// Of Sync.
	Replay, All, Resend bool
	After               uint64 // with Resend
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
		words := []string{string(r.Op), string(Flag(r.Replay))}
		switch {
		case r.Resend:
			words = append(words, string(Flag(r.All)), strconv.FormatUint(r.After, 10))
		case r.All:
			words = append(words, "1", "")
		}
		w.BulkStrings(words)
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
		case op == Sync && len(words) == 4:
			after, err := strconv.ParseUint(string(words[3]), 10, 64)
			if err == nil || len(words[3]) == 0 {
				return Request{Op: op, Replay: flag, All: string(words[2]) == "1", Resend: err == nil, After: after}, nil
			}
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

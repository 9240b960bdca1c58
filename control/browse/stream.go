package browse

import (
	"cmp"
	"strconv"
	"strings"
)

// maxListed bounds the groups of a stream, the consumers of a group and the fields of an entry.
const maxListed = 50

// Group is a consumer group.
type Group struct {
	Name          Bytes      `json:"name"`
	LastDelivered string     `json:"last_delivered"`
	Pending       int64      `json:"pending"`
	Lag           *int64     `json:"lag,omitempty"` // absent: unknown
	ConsumerCount int64      `json:"consumer_count"`
	Consumers     []Consumer `json:"consumers,omitempty"`
}

// Consumer is a member of a Group.
type Consumer struct {
	Name    Bytes `json:"name"`
	Pending int64 `json:"pending"`
	Idle    int64 `json:"idle_ms"`
}

// readStream continues at the ID in the cursor. It reads one entry more than it returns, to learn the next ID.
func (b *Browser) readStream(v *Value, key, cursor string, count int64) error {
	if cursor != "" && !isStreamID(cursor) {
		return ErrCursor
	}
	r, err := b.conn.Do("XRANGE", key, cmp.Or(cursor, "-"), "+", "COUNT", decimal(count+1))
	if err != nil {
		return err
	}
	for i, entry := range r.List {
		if int64(i) == count {
			v.Next = entry.At(0).String()
			break
		}
		flat := entry.At(1).List
		listed := min(len(flat), 2*maxListed)
		v.Items = append(v.Items, Item{ID: entry.At(0).String(), Fields: fieldsOf(flat[:listed]), OmittedFields: (len(flat) - listed) / 2})
	}
	return b.readGroups(v, key)
}

func isStreamID(text string) bool {
	ms, seq, _ := strings.Cut(text, "-")
	_, badMS := strconv.ParseUint(ms, 10, 64)
	_, badSeq := strconv.ParseUint(seq, 10, 64)
	return badMS == nil && badSeq == nil
}

// readGroups ignores error replies: they mean that the stream or a group has just been deleted.
func (b *Browser) readGroups(v *Value, key string) error {
	r, err := b.conn.Pipe([]string{"XINFO", "GROUPS", key})
	if err != nil {
		return err
	}
	groups := r[0].List[:min(len(r[0].List), maxListed)]
	v.OmittedGroups = len(r[0].List) - len(groups)
	for _, g := range groups {
		group := Group{
			Name: bytesOf(g.Field("name")), LastDelivered: g.Field("last-delivered-id").String(),
			Pending: g.Field("pending").Int(), ConsumerCount: g.Field("consumers").Int(),
		}
		if lag := g.Field("lag"); !lag.Null {
			group.Lag = new(lag.Int())
		}
		if r, err = b.conn.Pipe([]string{"XINFO", "CONSUMERS", key, g.Field("name").String()}); err != nil {
			return err
		}
		for _, c := range r[0].List[:min(len(r[0].List), maxListed)] {
			group.Consumers = append(group.Consumers, Consumer{bytesOf(c.Field("name")), c.Field("pending").Int(), c.Field("idle").Int()})
		}
		v.Groups = append(v.Groups, group)
	}
	return nil
}

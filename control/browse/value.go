package browse

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/resp/respreply"
)

const (
	// stringPage is how many bytes of a string a page has.
	stringPage = 16 << 10
	// pageMemory is roughly how much the node sends for a page. Large elements make pages shorter.
	pageMemory = 1 << 20
	// documentMemory is the size of the largest JSON document that is shown.
	documentMemory = 4 << 20
)

// Value is a page of a key's value.
type Value struct {
	Key
	Items  []Item  `json:"items"`
	Next   string  `json:"next,omitempty"`   // absent on the last page
	Groups []Group `json:"groups,omitempty"` // of a stream
	// OmittedGroups counts the groups beyond those listed.
	OmittedGroups int `json:"omitted_groups,omitempty"`
}

// Item is a part of a string or of a JSON document's text, an element of a collection, or an entry of a stream.
type Item struct {
	Index  *int64 `json:"index,omitempty"`  // the offset in a string; the index in a list or sorted set
	ID     string `json:"id,omitempty"`     // of a stream entry
	Field  *Bytes `json:"field,omitempty"`  // of a hash
	Value  *Bytes `json:"value,omitempty"`  // absent for a stream entry
	Score  string `json:"score,omitempty"`  // text, because it may be inf
	TTL    int64  `json:"ttl_ms,omitempty"` // of a hash field
	Fields []Item `json:"fields,omitempty"` // of a stream entry
	// OmittedFields counts the entry's fields beyond those listed.
	OmittedFields int `json:"omitted_fields,omitempty"`
}

// Read returns a page of a key's value. A key that does not exist has the type "none". Errors include ErrCursor
// and ErrStale.
func (b *Browser) Read(key, cursor string) (*Value, error) {
	described, err := b.describe([]respreply.Reply{{Text: []byte(key)}})
	if err != nil {
		return nil, err
	}
	v := &Value{Key: described[0], Items: []Item{}}
	ofType, cursor, _ := strings.Cut(cursor, ":")
	switch {
	case ofType != "" && !IsType(ofType):
		return nil, ErrCursor
	case !IsType(v.Type):
		return v, nil
	case ofType != "" && ofType != v.Type:
		return nil, ErrStale
	}
	count := min(max(pageMemory*v.Length/max(v.Memory, 1), 1), pageItems)
	switch v.Type {
	case "string":
		err = b.readString(v, key, cursor)
	case "list", "zset":
		err = b.readRange(v, key, cursor, count)
	case "set", "hash":
		err = b.readScan(v, key, cursor, count)
	case keyspace.JSONTypeName:
		err = b.readJSON(v, key, cursor)
	case "stream":
		err = b.readStream(v, key, cursor, count)
	}
	if respreply.Code(err) == "WRONGTYPE" {
		return nil, ErrStale
	}
	if v.Next != "" {
		v.Next = v.Type + ":" + v.Next
	}
	return v, err
}

func decimal(n int64) string { return strconv.FormatInt(n, 10) }

func offsetOf(cursor string) (int64, error) {
	if cursor == "" {
		return 0, nil
	}
	n, err := strconv.ParseUint(cursor, 10, 62)
	if err != nil {
		return 0, ErrCursor
	}
	return int64(n), nil
}

func (b *Browser) readString(v *Value, key, cursor string) error {
	from, err := offsetOf(cursor)
	if err != nil {
		return err
	}
	b.conn.MaxString = stringPage
	r, err := b.conn.Do("GETRANGE", key, decimal(from), decimal(from+stringPage-1))
	b.conn.MaxString = maxItem
	if len(r.Text) == stringPage && from+stringPage < v.Length {
		r.Text = wholeCharacters(r.Text)
		v.Next = decimal(from + int64(len(r.Text)))
	}
	v.Items = []Item{{Index: &from, Value: new(bytesOf(r))}}
	return err
}

// readJSON reads a page of a document's indented text. The node sends all of it for each page, so a document
// above documentMemory has no items.
func (b *Browser) readJSON(v *Value, key, cursor string) error {
	from, err := offsetOf(cursor)
	if err != nil || v.Memory > documentMemory {
		return err
	}
	b.conn.MaxString = int(min(from, math.MaxInt32-stringPage)) + stringPage
	r, err := b.conn.Do("JSON.GET", key, "INDENT", "  ", "NEWLINE", "\n", "SPACE", " ")
	b.conn.MaxString = maxItem
	page := respreply.Reply{Text: r.Text[min(from, int64(len(r.Text))):]}
	if r.Omitted > 0 {
		page.Text = wholeCharacters(page.Text)
		v.Next = decimal(from + int64(len(page.Text)))
	}
	v.Items = []Item{{Index: &from, Value: new(bytesOf(page))}}
	return err
}

// readRange reads a list, or a sorted set by rank.
func (b *Browser) readRange(v *Value, key, cursor string, count int64) error {
	from, err := offsetOf(cursor)
	if err != nil {
		return err
	}
	command, width := []string{"LRANGE", key, decimal(from), decimal(from + count - 1)}, 1
	if v.Type == "zset" {
		command[0], width = "ZRANGE", 2
		command = append(command, "WITHSCORES")
	}
	r, err := b.conn.Do(command...)
	for i := 0; i < len(r.List); i += width {
		item := Item{Index: new(from + int64(len(v.Items))), Value: new(bytesOf(r.List[i]))}
		if v.Type == "zset" {
			item.Score = r.At(i + 1).String()
		}
		v.Items = append(v.Items, item)
	}
	if from+count < v.Length {
		v.Next = decimal(from + count)
	}
	return err
}

// readScan reads a set or a hash.
func (b *Browser) readScan(v *Value, key, cursor string, count int64) error {
	cursor, err := b.scanCursor(cursor)
	if err != nil {
		return err
	}
	r, err := b.conn.Do(map[string]string{"set": "SSCAN", "hash": "HSCAN"}[v.Type], key, cursor, "COUNT", decimal(count))
	if err != nil {
		return err
	}
	found := r.At(1).List
	if v.Next = b.nextScan(r.At(0).String()); v.Type == "hash" {
		v.Items = fieldsOf(found)
		return b.addFieldTTLs(v.Items, key, found)
	}
	for _, member := range found {
		v.Items = append(v.Items, Item{Value: new(bytesOf(member))})
	}
	return nil
}

// fieldsOf converts a list of alternating names and values.
func fieldsOf(flat []respreply.Reply) []Item {
	items := []Item{}
	for i := 0; i+1 < len(flat); i += 2 {
		items = append(items, Item{Field: new(bytesOf(flat[i])), Value: new(bytesOf(flat[i+1]))})
	}
	return items
}

func (b *Browser) addFieldTTLs(items []Item, key string, flat []respreply.Reply) error {
	if len(items) == 0 {
		return nil
	}
	command := []string{"HPTTL", key, "FIELDS", strconv.Itoa(len(items))}
	for pair := range slices.Chunk(flat, 2) {
		command = append(command, pair[0].String())
	}
	r, err := b.conn.Pipe(command) // a node without field expiry replies with an error, which has no elements
	for i := range items {
		items[i].TTL = max(r[0].At(i).Int(), 0)
	}
	return err
}

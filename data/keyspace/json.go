package keyspace

import (
	"crypto/sha256"
	"unsafe"

	"github.com/redoubtdb/redoubt/data/jsondoc"
)

// TypeJSON is the type of a JSON document. Its number is that of modules' values in Redis.
const TypeJSON Type = 5

// JSONTypeName is what TYPE replies for a JSON document, and the name of its type in RDB files.
const JSONTypeName = "ReJSON-RL"

// JSON is a JSON document. It stays when it has no elements.
type JSON struct {
	box
	root jsondoc.Value
}

func newJSON(home *account, root jsondoc.Value) *JSON {
	j := &JSON{box: box{header: header{flags: flagBoxed}, typ: TypeJSON, home: home}, root: root}
	j.reckon()
	return j
}

// NewJSON returns a document that owns root and is in no database yet; see DB.SetObject.
func (ks *Keyspace) NewJSON(root jsondoc.Value) *JSON { return newJSON(&ks.detached, root) }

// NewJSON returns a document that owns root, to be added to the batch.
func (b *Batch) NewJSON(root jsondoc.Value) *JSON { return newJSON(&b.account, root) }

// JSON is the value if it is a JSON document, else nil.
func (r Ref) JSON() *JSON {
	j, _ := r.objectOf(TypeJSON).(*JSON)
	return j
}

// HasJSON reports whether any key is a JSON document. It looks at every key.
func (ks *Keyspace) HasJSON() (has bool) {
	for i := 0; i < len(ks.dbs) && !has; i++ {
		ks.dbs[i].Each(func(_ []byte, ref Ref) bool {
			has = ref.Type() == TypeJSON
			return !has
		})
	}
	return has
}

// Root is the document's value, for reading. See package jsondoc for how long its parts are valid.
func (j *JSON) Root() jsondoc.Value { return j.root }

// Edit is Change with direct access to the root. While the undo log is open, it copies the document first.
func (j *JSON) Edit(fn func(root *jsondoc.Value)) {
	j.Change(func(root jsondoc.Editor) {
		if root.Log != nil {
			root.Set(nil, root.Clone())
		}
		fn(root.Value)
	})
}

// Change lets fn change the document, and accounts for its memory.
func (j *JSON) Change(fn func(root jsondoc.Editor)) {
	j.open()
	j.detachReader()
	editor, before := jsondoc.Editor{Value: &j.root}, j.root
	if u := j.willChange(); u != nil {
		editor.Log = jsonLog{u}
	}
	if fn(editor); j.root != before {
		j.cover()
	}
	j.reckon()
}

func (j *JSON) reckon() {
	j.settle(int64(allocSize(int(unsafe.Sizeof(*j))) + allocSize(len(j.key)) + j.root.Memory()))
}

// Len is the number of the root's elements or members, and at least 1.
func (j *JSON) Len() int { return max(j.root.Len(), 1) }

// Encoding is raw, as for any module's value in Redis.
func (j *JSON) Encoding() string { return "raw" }

func (j *JSON) clone(home *account) Object { return newJSON(home, j.root.Clone()) }

// content is the hash of the compact text, so the order of members counts.
func (j *JSON) content(d *digester) [digestSize]byte {
	d.step(j.root.Size())
	d.buf = j.root.Append(d.buf[:0])
	return sha256.Sum256(d.buf)
}

// redisContent mixes in the compact text. RedisJSON mixes in nothing, which would hide every difference.
func (j *JSON) redisContent(d *redisDigest) { d.mix(j.root.Append(nil)) }

package keyspace

import (
	"encoding/binary"
	"net/url"
)

// Import says how far an import from running servers has come: a position for each source, both
// in the importer's own words. It is data, so that it changes in one step with the keys.
type Import map[string]string

// String is the form that is stored: that of a URL's query, sorted by source.
func (im Import) String() string {
	v := url.Values{}
	for source, position := range im {
		v.Set(source, position)
	}
	return v.Encode()
}

// ParseImport reads what Import.String wrote.
func ParseImport(s string) (Import, error) {
	v, err := url.ParseQuery(s)
	if err != nil {
		return nil, err
	}
	im := Import{}
	for source := range v {
		im[source] = v.Get(source)
	}
	return im, nil
}

// Import is the one under way, to be read and changed; nil: none is. FlushAll leaves it.
func (ks *Keyspace) Import() Import { return ks.importing }

// SetImport begins an import, or with nil ends it.
func (ks *Keyspace) SetImport(im Import) { ks.importing = im }

// importMark is where the number of a database is with keys.
const importMark = libraryMark - 1

func (d *digester) importing(im Import) [digestSize]byte {
	return d.finish(binary.LittleEndian.AppendUint32(d.buf[:0], importMark), nil, []byte(im.String()))
}

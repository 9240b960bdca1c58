package rdb

import (
	"bytes"
	"io"

	"github.com/redoubtdb/redoubt/data/keyspace"
)

// Select is Load of the keys that want accepts, from a file that Save wrote. See Reader.Select.
func Select(r io.Reader, ks *keyspace.Keyspace, want func(db int, key []byte) bool) (*Info, error) {
	file := NewReader(r, -1, ks)
	if err := file.Select(want, func() error { return nil }); err != nil {
		return nil, err
	}
	return file.Info(), nil
}

// skipValue reads past a value. It may leave a key in d.out.
func (d *decoder) skipValue(typ byte) error {
	p := &passer{in: d.in}
	switch typ {
	case typeString, typeSetIntset, typeHashListpack, typeZSetListpack, typeSetListpack:
		p.str()
	case typeModule:
		p.length()
		p.module()
	case typeSet:
		p.times(p.length(), p.str)
	case typeHash:
		p.times(p.length(), func() { p.str(); p.str() })
	case typeHashExpiring:
		p.bytes(8)
		p.times(p.length(), func() { p.length(); p.str(); p.str() })
	case typeZSet2:
		p.times(p.length(), func() { p.str(); p.bytes(8) })
	case typeListQuicklist2:
		p.times(p.length(), func() { p.length(); p.str() })
	case typeStreamListpacks2, typeStreamListpacks3, typeStreamListpacks4, typeStreamListpacks5:
		if p.times(p.length(), func() { p.str(); p.str() }); p.err == nil {
			return d.streamWithoutBlocks(typ)
		}
	default:
		return d.value(typ)
	}
	return p.err
}

// streamWithoutBlocks decodes what follows a stream's blocks, as that of a stream which has none.
func (d *decoder) streamWithoutBlocks(typ byte) error {
	file := d.in
	defer func() { d.in = file }()
	d.in = &input{r: io.MultiReader(bytes.NewReader([]byte{0}), bytewise{file}), buf: make([]byte, 256), size: -1, reserver: file.reserver}
	return d.value(typ)
}

// bytewise reads one byte at a time, so that a buffer in front of it takes no more than is needed.
type bytewise struct{ in *input }

func (b bytewise) Read(p []byte) (n int, err error) {
	if len(p) == 0 {
		return 0, nil
	}
	if p[0], err = b.in.byte(); err != nil {
		return 0, err
	}
	return 1, nil
}

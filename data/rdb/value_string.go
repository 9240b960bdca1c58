package rdb

import "github.com/redoubtdb/redoubt/data/keyspace"

func (d *decoder) string(byte) error {
	v, err := d.in.str(d.maxString)
	if err == nil {
		d.out.AddString(d.key, v, d.expire)
	}
	return err
}

func (e *encoder) string(key []byte, ref keyspace.Ref) {
	e.key(typeString, key)
	e.out.stored(ref.Str())
}

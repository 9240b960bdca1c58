package rdb

import (
	"bytes"
	"cmp"
	"fmt"
	"strconv"
)

// From version 15 on, hashes with the same fields may share a template of their names. They load as ordinary hashes.
//
//	record = 0xf2 length names      a template with its ID, before the keys
//	29     = inline packed          in dumps
//	30     = packed
//	31     = inline string...       in dumps
//	32     = length string...       the template's ID, and a value for each name
//	names  = length string...       sorted by length, then by bytes
//	inline = 0 string | 1 names     the string holds a listpack of the names
//	packed = string                 a listpack of the template's ID and the values
const (
	templateVersion = 15
	opHashTemplate  = 0xf2

	typeTemplateInlinePacked = 29
	typeTemplatePacked       = 30
	typeTemplateInline       = 31
	typeTemplate             = 32
)

// hasTemplates is false for Valkey and Dragonfly, where these numbers have other meanings.
func (d *decoder) hasTemplates() bool { return !d.valkey && d.info.Version >= templateVersion }

// hashTemplate is the names of a hash's fields.
type hashTemplate [][]byte

// add appends a copy of a name that was read with err.
func (t *hashTemplate) add(name []byte, err error) error {
	if err != nil {
		return err
	}
	if n := len(*t); n > 0 && cmp.Or(cmp.Compare(len((*t)[n-1]), len(name)), bytes.Compare((*t)[n-1], name)) >= 0 {
		return fmt.Errorf("%w: field %s of a hash template is out of order", ErrCorrupt, quote(name))
	}
	*t = append(*t, bytes.Clone(name))
	return nil
}

func (d *decoder) templateRecord() error {
	id, err := d.in.length()
	if err != nil {
		return err
	}
	if _, exists := d.templates[id]; exists {
		return fmt.Errorf("%w: hash template %d is in the file twice", ErrCorrupt, id)
	}
	if d.templates == nil {
		d.templates = map[uint64]hashTemplate{}
	}
	d.templates[id], err = d.templateNames()
	return err
}

func (d *decoder) templateNames() (t hashTemplate, _ error) {
	n, err := d.in.count(1)
	for ; n > 0 && err == nil; n-- {
		err = t.add(d.in.str(d.maxString))
	}
	return t, err
}

func (d *decoder) inlineTemplate() (t hashTemplate, _ error) {
	switch format, err := d.in.length(); {
	case err != nil:
		return nil, err
	case format == 1:
		return d.templateNames()
	case format != 0:
		return nil, fmt.Errorf("%w: unknown format %d of a hash template", ErrCorrupt, format)
	}
	list, err := d.templateListpack()
	for err == nil && list.more() {
		err = t.add(list.next(d.digits[0][:]))
	}
	if err != nil {
		return nil, err
	}
	return t, list.finish()
}

func (d *decoder) templateListpack() (*listpack, error) {
	b, err := d.in.str(d.maxString)
	if err != nil {
		return nil, err
	}
	return d.pairs.open(b)
}

var errTemplateValues = fmt.Errorf("%w: the values of a hash do not match its template", ErrCorrupt)

// templateHash reads a hash of any of the four types.
func (d *decoder) templateHash(typ byte) (err error) {
	var t hashTemplate
	switch typ {
	case typeTemplateInline, typeTemplateInlinePacked:
		t, err = d.inlineTemplate()
	case typeTemplate:
		var id uint64
		id, err = d.in.length()
		t = d.templates[id]
	}
	switch {
	case err != nil:
		return err
	case typ == typeTemplate || typ == typeTemplateInline:
		return d.fillTemplate(t, func() ([]byte, error) { return d.in.str(d.maxString) })
	}
	return d.packedTemplateHash(typ, t)
}

func (d *decoder) packedTemplateHash(typ byte, t hashTemplate) error {
	list, err := d.templateListpack()
	if err != nil {
		return err
	}
	next := func() ([]byte, error) {
		if !list.more() {
			return nil, errTemplateValues
		}
		return list.next(d.digits[1][:])
	}
	first, err := next()
	if err != nil {
		return err
	}
	if id, err := strconv.ParseUint(string(first), 10, 64); err == nil && typ == typeTemplatePacked {
		t = d.templates[id]
	}
	if err := d.fillTemplate(t, next); err != nil {
		return err
	}
	if list.more() {
		return errTemplateValues
	}
	return list.finish()
}

func (d *decoder) fillTemplate(t hashTemplate, nextValue func() ([]byte, error)) error {
	if len(t) == 0 {
		return fmt.Errorf("%w: the template of a hash is unknown or empty", ErrCorrupt)
	}
	h := d.out.NewHash()
	for _, field := range t {
		value, err := nextValue()
		if err != nil {
			return err
		}
		d.out.SetField(h, field, value)
	}
	return d.put(h)
}

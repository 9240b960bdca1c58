package command

import (
	"bytes"
	"fmt"

	"github.com/zeebo/xxh3"

	"github.com/redoubtdb/redoubt/data/keyspace"
	"github.com/redoubtdb/redoubt/internal/mem/large"
)

// comparison is a condition on a key's string, of SET and DELEX.
type comparison uint8

const (
	ifAny comparison = iota
	ifEqual
	ifOther
	ifDigestEqual
	ifDigestOther
)

var comparisons = [...]string{ifEqual: "IFEQ", ifOther: "IFNE", ifDigestEqual: "IFDEQ", ifDigestOther: "IFDNE"}

// comparisonOf is the comparison that a word names, or ifAny.
func comparisonOf(word []byte) comparison {
	how := ifDigestOther
	for how > ifAny && !EqualFold(word, comparisons[how]) {
		how--
	}
	return how
}

func (how comparison) negated() bool { return how == ifOther || how == ifDigestOther }

// holds compares a string with the operand; when ok is false an error has been answered.
func (how comparison) holds(c *Ctx, s, operand []byte) (met, ok bool) {
	if how == ifEqual || how == ifOther {
		return equalInPieces(s, operand) != how.negated(), true
	}
	if len(operand) != digestLen {
		c.Error("ERR must be exactly 16 hexadecimal characters")
		return false, false
	}
	return EqualFold(operand, stringDigest(s)) != how.negated(), true
}

// equalInPieces is bytes.Equal that can be interrupted; see package large.
func equalInPieces(a, b []byte) bool {
	for len(a) == len(b) && len(a) > large.From {
		if !equalInPieces(a[:large.From], b[:large.From]) {
			return false
		}
		a, b = a[large.From:], b[large.From:]
	}
	return bytes.Equal(a, b)
}

const digestLen = 16

// stringDigest is XXH3 in hexadecimal. Clients compute it, too, so it must be Redis's.
func stringDigest(s []byte) string {
	if len(s) < large.From {
		return fmt.Sprintf("%0*x", digestLen, xxh3.Hash(s))
	}
	h := xxh3.New()
	large.Write(h, s)
	return fmt.Sprintf("%0*x", digestLen, h.Sum64())
}

func cmdDigest(c *Ctx) {
	switch s, found, ok := c.readString(c.Args[1]); {
	case !ok:
	case found:
		c.Out.BulkString(stringDigest(s))
	default:
		c.Out.Null()
	}
}

func cmdDelEx(c *Ctx) {
	key := c.Args[1]
	if len(c.Args) == 2 {
		_, found := c.LookupWrite(key)
		c.deleteIf(found, key)
		return
	}
	if len(c.Args) != 4 {
		c.Error(wrongArity(c.Cmd))
		return
	}
	ref, found := c.LookupRead(key)
	switch how := comparisonOf(c.Args[2]); {
	case !found:
		c.Out.Int(0)
	case ref.Type() != keyspace.TypeString:
		c.Error("ERR Key should be of string type if conditions are specified")
	case how == ifAny:
		c.Error("ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE")
	default:
		if met, ok := how.holds(c, ref.Str(), c.Args[3]); ok {
			c.deleteIf(met, key)
		}
	}
}

// delExKeys tells DELEX with a condition, which looks at the string, from DELEX without.
func delExKeys(dst []KeyPos, args [][]byte) ([]KeyPos, error) {
	flags := KeyRM | KeyDelete
	for _, a := range args[2:] {
		if comparisonOf(a) != ifAny {
			flags = KeyRW | KeyDelete
		}
	}
	return append(dst, KeyPos{1, flags}), nil
}

func cmdDelIfEq(c *Ctx) {
	if s, found, ok := c.writeString(c.Args[1]); ok {
		c.deleteIf(found && equalInPieces(s, c.Args[2]), c.Args[1])
	}
}

// deleteIf deletes a key that met its condition, and answers whether it did.
func (c *Ctx) deleteIf(met bool, key []byte) {
	if met {
		c.deleteKey(key)
	}
	c.boolInt(met)
}

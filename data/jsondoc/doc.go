// Package jsondoc holds JSON values in memory: it parses, edits, measures and serializes them.
//
// Objects keep the order in which their members were added. Integers of 64 bits, signed or unsigned, stay
// exact, and every other number is a float64. Strings are valid UTF-8. Serializing and parsing gives the same value.
//
// # Representation
//
// A small array or object is packed: one immutable allocation without pointers, which contains everything below it.
// An edit replaces it. A larger one is a node with a Value for each child, and is edited in place. So an edit
// takes time in proportion to the depth and the change, and a small document is one allocation.
// Arrays of floats (vectors) stay packed up to 64 KiB, until they are edited.
//
//	null, false, true   tag
//	integer             tag, varint
//	unsigned, float     tag, 8 bytes
//	string              0x80|length, bytes; from 128 bytes on: tag, uvarint length, bytes
//	array               tag, uint16 elements, uint16 size with this header, elements
//	object              the same, with a uvarint length and a name before each value
//
// This encoding is never stored. Only its size matters outside of memory, as the unit of MaxSize.
//
// # Ownership
//
// Scalars and strings obtained from a value never change, and may be kept and read concurrently with edits. They keep
// the allocation around them alive. An array or object is valid until the next edit of its document; Clone makes one that
// stays. An edit takes ownership of the values that it inserts, which must come from Parse, Clone or a constructor.
package jsondoc

package rdb

// How an element of an array is kept.
const (
	arrayString = iota
	arrayInteger
	arrayDouble
	arrayShortString
)

// array passes an array of Redis 8.8.
func (d *decoder) array(byte) error {
	p := &passer{in: d.in}
	n := p.length()
	if p.length() != 0 {
		p.length() // where ARINSERT goes on
	}
	p.times(n, func() {
		p.length() // index
		switch kind := p.length(); kind {
		case arrayString, arrayShortString:
			p.str()
		case arrayInteger, arrayDouble:
			p.bytes(8)
		default:
			p.unknown("array element type", kind)
		}
	})
	return d.leaveValue(p, Arrays)
}

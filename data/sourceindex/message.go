package sourceindex

import "google.golang.org/protobuf/encoding/protowire"

// message is a protocol buffer: the values of each field, by number. It is nil if it is absent or malformed.
type message map[protowire.Number][]value

type value struct {
	bits uint64
	text string
}

func parseMessage(text string) message {
	m := message{}
	for b := []byte(text); len(b) > 0; {
		number, kind, size := protowire.ConsumeField(b)
		if size < 0 {
			return nil
		}
		var v value
		switch _, _, tag := protowire.ConsumeTag(b); kind {
		case protowire.VarintType:
			v.bits, _ = protowire.ConsumeVarint(b[tag:])
		case protowire.Fixed64Type:
			v.bits, _ = protowire.ConsumeFixed64(b[tag:])
		case protowire.Fixed32Type:
			bits, _ := protowire.ConsumeFixed32(b[tag:])
			v.bits = uint64(bits)
		case protowire.BytesType:
			v.text, _ = protowire.ConsumeString(b[tag:])
		}
		m[number], b = append(m[number], v), b[size:]
	}
	return m
}

func (m message) get(n protowire.Number) (last value) {
	if all := m[n]; all != nil {
		last = all[len(all)-1]
	}
	return last
}

func (m message) child(n protowire.Number) message {
	if m[n] == nil {
		return nil
	}
	return parseMessage(m.get(n).text)
}

func (m message) texts(n protowire.Number) (all []string) {
	for _, v := range m[n] {
		all = append(all, v.text)
	}
	return all
}

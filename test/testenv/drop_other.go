//go:build !linux

package testenv

// DropPackets needs Linux.
func (p *Proxy) DropPackets(t TB) (restore func()) {
	t.Fatalf("dropping packets needs Linux")
	return nil
}

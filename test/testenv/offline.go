package testenv

import "net"

// RequireOffline fails a test that could reach another host. Call it before starting
// programs that contact a cloud or their vendor by default.
func RequireOffline(t TB) {
	t.Helper()
	interfaces, err := net.Interfaces()
	if err != nil {
		t.Fatalf("list network interfaces: %v", err)
	}
	for _, i := range interfaces {
		if i.Flags&net.FlagUp != 0 && i.Flags&net.FlagLoopback == 0 {
			t.Fatalf("network interface %s is up: run this test with `go test -exec $PWD/scripts/offline`", i.Name)
		}
	}
}

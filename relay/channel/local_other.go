//go:build !linux

package channel

import "net"

const hasLocalSockets = false

func checkUser(net.Conn) error { return errOtherUser }

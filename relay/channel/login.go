package channel

import (
	"errors"
	"net"
	"strings"
)

// A sidecar may log its clients in with its own ID token. It sends the token with a new client's Passed, and later in a
// frame that extends the login. Neither is part of the client's requests, so no node stores it.

// Login is a sidecar's login for a new client. It is sent only over TLS with a verified certificate.
type Login struct {
	User  string `json:"user"`
	Token string `json:"token"`
}

const (
	// answerLoggedIn follows the answer that accepts a client.
	answerLoggedIn = " logged in"
	// answerLoginRefused is followed by the reply that AUTH would get.
	answerLoginRefused = "login refused: "
)

// ErrLoginIgnored reports a node that has accepted a client without its Login, and would serve it as the default user.
var ErrLoginIgnored = errors.New("the node is too old for a relay that logs in: upgrade the cluster")

// LoginRefusal is a node's error reply to a Login, such as "WRONGPASS ...".
type LoginRefusal string

func (r LoginRefusal) Error() string { return "the node refuses the relay's login: " + string(r) }

// AnswerLoggedIn takes a client whose Passed.Login has succeeded.
func AnswerLoggedIn(nc net.Conn, resumable bool) error {
	if resumable {
		return Answer(nc, answerResumable+answerLoggedIn)
	}
	return Answer(nc, "ok"+answerLoggedIn)
}

// RefuseLogin answers a Passed.Login with an error reply.
func RefuseLogin(nc net.Conn, reply string) error { return Answer(nc, answerLoginRefused+reply) }

// confirmLogin takes the result of a Login out of a node's answer.
func confirmLogin(answer string) (rest string, _ error) {
	if reply, refused := strings.CutPrefix(answer, answerLoginRefused); refused {
		return "", LoginRefusal(reply)
	}
	if answer == "ok" || answer == answerResumable {
		return "", ErrLoginIgnored
	}
	return strings.TrimSuffix(answer, answerLoggedIn), nil
}

// AppendRenewal appends a token that extends the connection's Login.
func AppendRenewal(dst []byte, token string) []byte {
	// The offset is unused. It gives the frame the head of a request.
	return appendWithOffset(dst, renewal, 0, []byte(token))
}

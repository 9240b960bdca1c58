// Package release tests what `make dist` makes.
//
// By default its tests pack the programs that other tests build, and install them into folders;
// that needs neither root nor a running systemd. With -whole, which is `make test-dist`, they
// build real releases and install them on machines of scripts/machine. Nothing is ever installed
// on the machine that runs the tests.
package release

// Package release tests what `make dist` makes.
//
// By default its tests pack the programs that other tests build, and install them into folders;
// that needs neither root nor a running systemd. With -whole, which is `make test-dist`, they
// build real releases and install them on machines of scripts/machine. Nothing is ever installed
// on the machine that runs the tests.
//
// With -hosts, which is `make test-hosts`, TestThreeHosts runs `redoubt server` on such machines,
// in a network of its own.
package release

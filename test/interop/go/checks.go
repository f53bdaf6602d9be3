// The register of checks: prints the lines that lib/suite.mjs reads, and gives each check a root
// path of its own and a time limit.
package main

import (
	"bufio"
	"fmt"
	"net"
	"os"
	"reflect"
	"strings"
	"time"
)

const checkLimit = 300 * time.Second

type check struct {
	name string
	body func(root string)
}

func (c check) run(number int) bool {
	started := time.Now()
	root := fmt.Sprintf("/interop-go-%d-%d", os.Getpid(), number)
	ended := make(chan any, 1)
	go func() {
		defer func() { ended <- recover() }()
		c.body(root)
	}()
	var reason any
	select {
	case reason = <-ended:
	case <-time.After(checkLimit):
		reason = fmt.Sprintf("not finished after %v", checkLimit)
	}
	milliseconds := time.Since(started).Milliseconds()
	if reason == nil {
		fmt.Printf("ok %d %s\n", milliseconds, c.name)
		return true
	}
	words := strings.Join(strings.Fields(fmt.Sprint(reason)), " ")
	fmt.Printf("not ok %d %s :: %s\n", milliseconds, c.name, words)
	return false
}

func runAll(checks []check) bool {
	var chosen []check
	for _, one := range checks {
		if strings.Contains(one.name, os.Getenv("INTEROP_MATCH")) {
			chosen = append(chosen, one)
			fmt.Println("plan " + one.name)
		}
	}
	good := true
	for number, one := range chosen {
		good = one.run(number) && good
	}
	return good
}

func equal(actual, expected any) {
	if !reflect.DeepEqual(actual, expected) {
		panic(fmt.Sprintf("is %v, should be %v", actual, expected))
	}
}

func eventually(what string, condition func() bool) {
	for deadline := time.Now().Add(20 * time.Second); time.Now().Before(deadline); {
		if condition() {
			return
		}
		time.Sleep(10 * time.Millisecond)
	}
	panic("never happened: " + what)
}

// proxy sends one command to the runner's proxy, and waits until it is done.
func proxy(word string) {
	socket, err := net.Dial("tcp", os.Getenv("INTEROP_PROXY_CONTROL"))
	equal(err, nil)
	defer socket.Close()
	fmt.Fprintln(socket, word)
	answer, err := bufio.NewReader(socket).ReadString('\n')
	equal(err, nil)
	equal(answer, "done\n")
}

// A framework on the Mesos v1 API: runs a command COUNT times. See ../README.md.
package main

import (
	"context"
	"flag"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"strconv"
	"strings"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/httpcli"
	"github.com/mesos/mesos-go/api/v1/lib/httpcli/apierrors"
	"github.com/mesos/mesos-go/api/v1/lib/httpcli/httpsched"
	"github.com/mesos/mesos-go/api/v1/lib/resources"
	"github.com/mesos/mesos-go/api/v1/lib/scheduler"
	"github.com/mesos/mesos-go/api/v1/lib/scheduler/calls"
)

var needs = mesos.Resources{resources.NewCPUs(0.25).Resource, resources.NewMemory(32).Resource}
var ends = regexp.MustCompile("^TASK_(FINISHED|FAILED|KILLED|ERROR|LOST)$")

type framework struct {
	info                               mesos.FrameworkInfo
	command                            string
	running                            map[string]string // The agent of each task.
	waiting, launched, finished, tries int
}

func main() {
	flag.Parse()
	count, err := strconv.Atoi(flag.Arg(1))
	if flag.NArg() != 3 || !strings.HasPrefix(flag.Arg(0), "http") || err != nil || count < 0 {
		fail("usage: run-tasks URL[,URL...] COUNT COMMAND")
	}
	masters := strings.Split(flag.Arg(0), ",")
	f := framework{waiting: count, command: flag.Arg(2), running: map[string]string{}, tries: 10}
	f.info = mesos.FrameworkInfo{Name: "run-tasks", User: os.Getenv("USER"), FailoverTimeout: new(60.0)}
	for turn := 0; ; turn++ {
		url := strings.TrimSuffix(masters[turn%len(masters)], "/") + "/api/v1/scheduler"
		if err = f.follow(url); err == nil {
			break
		}
		fmt.Fprintf(os.Stderr, "%s: %v\n", url, err)
		if f.tries--; f.tries == 0 {
			fail("no leading master at " + flag.Arg(0))
		}
		time.Sleep(time.Second)
	}
	fmt.Printf("%d of %d tasks finished\n", f.finished, count)
	os.Exit(min(count-f.finished, 1))
}

func fail(message string) {
	fmt.Fprintln(os.Stderr, message)
	os.Exit(2)
}

// follow handles the events of one subscription until all tasks have ended. The library finds the leader.
func (f *framework) follow(url string) error {
	const silence = 75 * time.Second // Five heartbeats.
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	client, do := httpcli.New(httpcli.Endpoint(url)), httpcli.With(httpcli.Timeout(silence))
	client.With(httpcli.Do(func(request *http.Request) (*http.Response, error) {
		client.With(httpcli.Endpoint(request.URL.String())) // The library itself redirects only SUBSCRIBE.
		return do(request)
	}))
	if token := os.Getenv("FRAMEWORK_TOKEN"); token != "" {
		client.With(httpcli.DefaultHeader("Authorization", "Bearer "+token))
	}
	caller := httpsched.NewCaller(client, httpsched.EndpointCandidates(func() string { return "" })) // main retries.
	stream, err := caller.Call(ctx, calls.Subscribe(&f.info))
	if refusal, ok := err.(*apierrors.Error); ok && !refusal.Temporary() {
		fail("refused: " + refusal.Error())
	}
	for watchdog := time.AfterFunc(silence, cancel); err == nil; watchdog.Reset(silence) {
		var event scheduler.Event
		if err := stream.Decode(&event); err != nil {
			return fmt.Errorf("the event stream closed: %w", err)
		}
		for _, call := range f.answer(&event) {
			err = calls.CallNoData(ctx, caller, call.With(calls.Framework(f.info.ID.Value)))
			if err != nil || call.Type == scheduler.Call_TEARDOWN {
				return err
			}
		}
	}
	return err
}

func (f *framework) answer(event *scheduler.Event) (answers []*scheduler.Call) {
	switch event.Type {
	case scheduler.Event_SUBSCRIBED:
		f.info.ID, f.tries = event.Subscribed.FrameworkID, 60
	case scheduler.Event_HEARTBEAT: // Reconcile on every heartbeat: a new leader may not know a task yet.
		answers = append(answers, calls.Reconcile(calls.ReconcileTasks(f.running)))
	case scheduler.Event_OFFERS:
		for _, offer := range event.Offers.Offers {
			answers = append(answers, f.onOffer(offer).With(calls.RefuseSeconds(time.Minute)))
		}
	case scheduler.Event_UPDATE:
		answers = f.onUpdate(event.Update.Status)
	case scheduler.Event_ERROR:
		fail("refused: " + event.Error.Message)
	}
	if f.waiting == 0 && len(f.running) == 0 {
		answers = append(answers, &scheduler.Call{Type: scheduler.Call_TEARDOWN})
	}
	return answers
}

func (f *framework) onOffer(offer mesos.Offer) *scheduler.Call {
	var tasks []mesos.TaskInfo
	for free := mesos.Resources(offer.Resources); f.waiting > 0 && resources.ContainsAll(free, needs); f.waiting-- {
		free.Subtract(needs...)
		f.launched++
		id, command := mesos.TaskID{Value: fmt.Sprint("task-", f.launched)}, &mesos.CommandInfo{Value: &f.command}
		f.running[id.Value] = offer.AgentID.Value
		task := mesos.TaskInfo{Name: id.Value, TaskID: id, AgentID: offer.AgentID, Command: command, Resources: needs}
		tasks = append(tasks, task)
	}
	if len(tasks) == 0 {
		return calls.Decline(offer.ID)
	}
	return calls.Accept(calls.OfferOperations{calls.OpLaunch(tasks...)}.WithOffers(offer.ID))
}

func (f *framework) onUpdate(status mesos.TaskStatus) (answers []*scheduler.Call) {
	name, state := status.TaskID.Value, status.GetState()
	if ends.MatchString(state.String()) && f.running[name] != "" { // An update may be delivered twice.
		delete(f.running, name)
		fmt.Printf("%s %s: %s\n", name, state, status.GetMessage())
		if state == mesos.TASK_FINISHED {
			f.finished++
		} else if state == mesos.TASK_LOST { // Another task takes its place.
			f.waiting++
			answers = append(answers, calls.Revive())
		}
	}
	if len(status.UUID) > 0 {
		answers = append(answers, calls.Acknowledge(status.AgentID.Value, name, status.UUID))
	}
	return answers
}

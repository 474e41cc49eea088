// A framework with a custom executor (executor.go), built on Debian's mesos-go package.
//
// One executor runs a task that finishes, one that fails and one that is killed. It then echoes a message and is shut down.
// The exit status is 0 only if every task reached its expected state and the executor's exit was reported.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/encoding/codecs"
	"github.com/mesos/mesos-go/api/v1/lib/extras/scheduler/controller"
	"github.com/mesos/mesos-go/api/v1/lib/extras/scheduler/eventrules"
	"github.com/mesos/mesos-go/api/v1/lib/extras/store"
	"github.com/mesos/mesos-go/api/v1/lib/httpcli"
	"github.com/mesos/mesos-go/api/v1/lib/httpcli/httpsched"
	"github.com/mesos/mesos-go/api/v1/lib/resources"
	"github.com/mesos/mesos-go/api/v1/lib/scheduler"
	"github.com/mesos/mesos-go/api/v1/lib/scheduler/calls"
	"github.com/mesos/mesos-go/api/v1/lib/scheduler/events"
)

const executorName = "many"

// wanted maps each task's data to its expected terminal state.
var wanted = map[string]mesos.TaskState{
	"finish": mesos.TASK_FINISHED,
	"fail":   mesos.TASK_FAILED,
	"wait":   mesos.TASK_KILLED,
}

func main() {
	master := flag.String("master", "127.0.0.1:5050", "host:port of the master")
	codec := flag.String("codec", "protobuf", "protobuf or json")
	flag.Parse()
	mediaType := codecs.MediaTypeProtobuf
	if *codec == codecs.NameJSON {
		mediaType = codecs.MediaTypeJSON
	}
	run := func() error {
		client := httpcli.New(
			httpcli.Endpoint(fmt.Sprintf("http://%s/api/v1/scheduler", *master)),
			httpcli.Codec(codecs.ByMediaType[mediaType]),
			httpcli.Do(httpcli.With(httpcli.Timeout(0))),
		)
		return runScheduler(httpsched.NewCaller(client), *codec)
	}
	// Agents set this variable only for executors.
	if os.Getenv("MESOS_EXECUTOR_ID") != "" {
		run = func() error { return runExecutor(mediaType) }
	}
	if err := run(); err != nil {
		fmt.Println("failed:", err)
		os.Exit(1)
	}
	fmt.Println("done")
}

type framework struct {
	id       store.Singleton
	caller   calls.Caller
	cancel   context.CancelFunc
	codec    string
	agent    string
	ended    int
	finished bool
	failure  error
}

func runScheduler(caller calls.Caller, codec string) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	f := &framework{id: store.NewInMemorySingleton(), caller: caller, cancel: cancel, codec: codec}
	checkpoint := true
	info := &mesos.FrameworkInfo{User: "root", Name: "interop-go-executor", Checkpoint: &checkpoint}
	handler := eventrules.New(
		controller.LiftErrors(),
		controller.TrackSubscription(f.id, 10*time.Second),
		controller.AckStatusUpdates(f.withFrameworkID()),
		eventrules.DropOnError(),
	).Handle(events.HandlerFuncs{
		scheduler.Event_OFFERS:  f.onOffers,
		scheduler.Event_UPDATE:  f.onUpdate,
		scheduler.Event_MESSAGE: f.onMessage,
		scheduler.Event_FAILURE: f.onFailure,
	})
	err := controller.Run(ctx, info, caller,
		controller.WithEventHandler(handler),
		controller.WithFrameworkID(store.GetIgnoreErrors(f.id)),
	)
	if f.failure != nil || f.finished {
		return f.failure
	}
	return fmt.Errorf("not done: %v; %d tasks ended", err, f.ended)
}

// withFrameworkID returns a caller that adds the framework id to each call.
func (f *framework) withFrameworkID() calls.Caller {
	return calls.CallerFunc(func(ctx context.Context, call *scheduler.Call) (mesos.Response, error) {
		if id, err := f.id.Get(); err == nil {
			call.FrameworkID = &mesos.FrameworkID{Value: id}
		}
		return f.caller.Call(ctx, call)
	})
}

func (f *framework) call(ctx context.Context, call *scheduler.Call) error {
	return calls.CallNoData(ctx, f.withFrameworkID(), call)
}

// fail aborts the run. If a handler only returned an error, the library would resubscribe.
func (f *framework) fail(format string, arguments ...any) error {
	f.failure = fmt.Errorf(format, arguments...)
	f.cancel()
	return f.failure
}

func (f *framework) onOffers(ctx context.Context, event *scheduler.Event) error {
	for _, offer := range event.GetOffers().GetOffers() {
		if f.agent != "" {
			if err := f.call(ctx, calls.Decline(offer.ID).With(calls.RefuseSeconds(time.Minute))); err != nil {
				return err
			}
			continue
		}
		f.agent = offer.AgentID.Value
		accept := calls.Accept(calls.OfferOperations{calls.OpLaunch(f.tasks(offer.AgentID)...)}.WithOffers(offer.ID))
		if err := f.call(ctx, accept); err != nil {
			return err
		}
	}
	return nil
}

func (f *framework) tasks(agent mesos.AgentID) []mesos.TaskInfo {
	self, err := os.Executable()
	if err != nil {
		panic(err)
	}
	command := fmt.Sprintf("exec %s -codec %s", self, f.codec)
	program := &mesos.ExecutorInfo{
		Type:       mesos.ExecutorInfo_CUSTOM,
		ExecutorID: mesos.ExecutorID{Value: executorName},
		Command:    &mesos.CommandInfo{Value: &command},
		Resources:  []mesos.Resource{resources.NewCPUs(0.1).Resource, resources.NewMemory(64).Resource},
	}
	var tasks []mesos.TaskInfo
	for data := range wanted {
		tasks = append(tasks, mesos.TaskInfo{
			Name:      data,
			TaskID:    mesos.TaskID{Value: data},
			AgentID:   agent,
			Executor:  program,
			Data:      []byte(data),
			Resources: []mesos.Resource{resources.NewCPUs(0.1).Resource, resources.NewMemory(32).Resource},
		})
	}
	return tasks
}

func (f *framework) onUpdate(ctx context.Context, event *scheduler.Event) error {
	status := event.GetUpdate().GetStatus()
	id, state := status.TaskID.Value, status.GetState()
	fmt.Println(id, state, status.GetMessage())
	if status.GetExecutorID().GetValue() != executorName {
		return f.fail("an update of %s names the executor %q", id, status.GetExecutorID().GetValue())
	}
	if state == mesos.TASK_RUNNING {
		if id != "wait" {
			return nil
		}
		return f.call(ctx, calls.Message(f.agent, executorName, []byte("hello")))
	}
	if state != wanted[id] {
		return f.fail("%s ended as %v (%s), not %v", id, state, status.GetMessage(), wanted[id])
	}
	f.ended++
	if f.ended < len(wanted) {
		return nil
	}
	return f.call(ctx, calls.Shutdown(executorName, f.agent))
}

func (f *framework) onMessage(ctx context.Context, event *scheduler.Event) error {
	fmt.Println("message:", string(event.GetMessage().GetData()))
	return f.call(ctx, calls.Kill("wait", f.agent))
}

// onFailure completes the run when the executor exits after the requested shutdown.
func (f *framework) onFailure(ctx context.Context, event *scheduler.Event) error {
	failure := event.GetFailure()
	if f.ended < len(wanted) || failure.GetExecutorID().GetValue() != executorName || failure.Status == nil {
		return f.fail("unexpected FAILURE %v", failure)
	}
	fmt.Println("executor ended with status", *failure.Status)
	if err := f.call(ctx, &scheduler.Call{Type: scheduler.Call_TEARDOWN}); err != nil {
		return f.fail("teardown: %w", err)
	}
	f.finished = true
	f.cancel()
	return errors.New("everything has ended")
}

"""Hosts all nodes of one run. The engine sends it one request at a time, and gets a list of effects.

The codes are those of session.rs.
"""

from __future__ import annotations

import enum
import gc
from collections import OrderedDict
from collections.abc import Callable, Hashable, Iterable, Iterator, ValuesView
from marshal import loads
from typing import TYPE_CHECKING, Any

from . import context as effect
from . import operations
from ._debugger import Debugger
from ._declaration import Declaration, dashed, defines, sees_down
from ._equality import Agreement, Published, with_value
from ._exit import Exit
from ._files import Access, Files
from ._globals import KEEP_IN_SELF, Globals
from ._guards import Guards, callers
from ._isolation import DISMISSED
from ._loading import describe_error, frames_of
from ._pipes import Output, Pipes
from ._properties import Judge
from ._sharing import SharedState
from ._source import is_conjunction
from ._state import convert_like, describe_fields
from ._values import BUILDERS, WARNINGS, brief, encode, flatten, name_of, rebuild
from .context import FIRST_DRAW, FRACTIONS, Context, Refusal, has_form

if TYPE_CHECKING:
    from ._copies import Copier

MESSAGE, TIMER, REQUEST, SYNCED, START, BEGIN, END, COPY, STATE, SUMMARY, CHECK, VARIABLES, FIELDS, LEAVE = range(14)
DROPPED, CRASHED, BYZANTINE, NEIGHBOURS = range(4)
HANDLERS = ("on_message", "on_timer", "on_request", "on_synced", "on_start")

#: In larger systems, following the eventual properties after each handler would take too long.
FOLLOWED_NODES_MAX = 64
#: In a search and in the first run of a class, this many nodes are compared before and after the calls of properties.
WATCHED_NODES = 500
#: A state may itself be None.
NO_NEWS = object()


class Origin:
    """How a state came about: the one before it, the event, and the answers to the handler's questions."""

    __slots__ = ("answers", "before", "event", "original")

    def __init__(self, before: Origin | None, event: tuple[bytes, Any]) -> None:
        """`event` is the engine's request, and the neighbours of the node."""
        self.before, self.event = before, event
        self.answers: list[tuple[int, bytes]] = []
        #: In a search, the object in this state, if its copies are faithful.
        self.original: Any = None


class Instance:
    """The object of a node, and what the engine has been told about it."""

    __slots__ = ("actor", "applied", "is_excluded", "origin", "state")

    def __init__(self, actor: Any, origin: Origin | None = None) -> None:
        self.actor, self.origin = actor, origin
        self.state: Published | None = None
        self.is_excluded = False
        self.applied: set[int] = set()


class Worker:
    def __init__(
        self,
        pipes: Pipes,
        output: Output,
        guards: Guards,
        ending: Exit,
        files: Files,
        declaration: Declaration,
        shared: Globals,
        of_handlers: SharedState,
    ) -> None:
        """`of_handlers` is the part of `shared` that handlers can reach."""
        self.pipes, self.output, self.guards, self.files, self.declaration = pipes, output, guards, files, declaration
        self.shared, self.globals, self.shared_state = shared, of_handlers.globals, of_handlers
        self.ending, self.actor = ending, declaration.actor
        self.tracks_updates = declaration.description["tracks_updates"]
        self.lists_applied = declaration.defines("applied_requests")
        self.may_keep_no_state = declaration.defines("keeps_state") or bool(declaration.roles)
        self.ctx = output.ctx = Context(declaration, self.ask)
        # Reading the attributes of `ctx` itself as a dict would slow their use.
        self.context_names = set(vars(Context(declaration, self.ask)))
        self.debugger = Debugger(lambda: self.await_answer([(effect.ASK_TERMINAL,)]), guards)
        self.judge = Judge(self.ctx, shared, self.debugger)
        #: What runs now, for the words of an exception.
        self.culprit = ""
        self.is_search = self.watches_globals = self.keeps_inputs = False
        #: In a search: whether invariants have run since the last look at the globals.
        self.has_checked = False
        self.instances: dict[int, Instance] = {}
        self.agreement = Agreement()
        self.known_copier: Copier | None = None
        #: That of the state which the running handler makes, if inputs are kept.
        self.origin: Origin | None = None
        self.gaps: set[str] = set()
        #: In a search, the id of each distinct state.
        self.ids: dict[Hashable, int] = {}
        #: The objects of the nodes that are up and honest.
        self.live: dict[int, Any] = {}
        #: The last objects of the honest nodes that have crashed or halted.
        self.down: dict[int, Any] = {}
        self.liars: set[int] = set()
        #: Whether each eventual property held after the last handler. Empty if they are judged only at the end.
        self.holding: list[bool | None] = []
        #: How many nodes have yet to start before the invariants must hold.
        self.unstarted_count = 0
        #: The invariants that have held so far, by their indices.
        self.invariants = dict(enumerate(self.actor.invariants))
        #: The id of each update, by the number under which a state lists it.
        self.updates: dict[int, int] = {}
        self.eventually = self.actor.eventually

    def serve(self, first_reply: Any) -> None:
        ctx, exchange, reply = self.ctx, self.pipes.exchange, first_reply
        commands: dict[int, Callable[[int, Any], None]] = {
            BEGIN: self.begin,
            END: self.end,
            COPY: self.copy,
            STATE: self.show_state,
            SUMMARY: self.show_summary,
            CHECK: self.check_states,
            VARIABLES: self.show_variables,
            FIELDS: self.show_fields,
            LEAVE: lambda *_: self.ending.leave(DISMISSED),
        }
        tripwire, watched = self.shared_state.tripwire, self.shared_state.tripwire.watched
        has_roles = bool(self.declaration.roles)
        is_observed = bool(self.declaration.has_state or self.actor.invariants or self.actor.eventually)
        while True:
            code, state, ctx.node, ctx._inputs, notices, argument, depth, content = exchange(reply)
            reply = ctx._effects = []
            ctx._next_draw = FIRST_DRAW
            if notices:
                self.take_notices(notices)
            try:
                if self.keeps_inputs and code <= START:
                    event = (self.pipes.last_request(), ctx._neighbours.get(ctx.node))
                    self.origin = Origin(None if code == START else self.instances[state].origin, event)
                if depth:
                    content = BUILDERS[content[1]](content[2:]) if depth == 1 else rebuild(content)
                if code <= TIMER and not (has_roles or self.keeps_inputs or self.unstarted_count):
                    # Most events need only this part of `handle`, and are spared two calls.
                    self.culprit = HANDLERS[code]
                    if code == MESSAGE:
                        self.instances[state].actor.on_message(ctx, argument, content)
                    else:
                        self.instances[state].actor.on_timer(ctx, content)
                    if is_observed:
                        self.observe(self.instances[state])
                elif code <= START:
                    self.handle(code, state, argument, content)
                else:
                    commands[code](state, content)
            except BaseException as error:  # noqa: BLE001
                reply.append(self.failure(error))
                if isinstance(error, Refusal):
                    continue
            if watched and code <= START and tripwire.has_tripped():
                self.shared_state.look_closer()
            if self.watches_globals and code <= START:
                change = self.globals.describe_change(advises=True) or self.shared_state.change
                reply += [(effect.REFUSED, f"{HANDLERS[code]} changed {change}")] if change else []

    def failure(self, error: BaseException) -> tuple[int, str]:
        if isinstance(error, Refusal):
            return effect.REFUSED, " ".join([str(error), *(f"({frame})" for frame in frames_of(error)[-1:])])
        if type(error).__name__ == "BdbQuit":
            return effect.REFUSED, "the debugger has quit" + "; only breakpoint() gets the terminal" * (
                not self.debugger.has_opened
            )
        evidence = describe_error(self.culprit, error)
        try:
            self.debugger.show_exception(error)
        except Refusal as refusal:
            return self.failure(refusal)
        return effect.RAISED, evidence

    def ask(self) -> tuple[int, bytes]:
        answer: tuple[int, bytes] = self.await_answer(self.ctx._effects)
        if self.origin is not None:
            self.origin.answers.append(answer)
        return answer

    def await_answer(self, effects: list[Any]) -> Any:
        """An answer is a pair. The command may also dismiss a copy in the middle of a handler."""
        answer = self.pipes.converse(effects)
        return answer if len(answer) == 2 else self.ending.leave(DISMISSED)

    def draw_seed(self) -> int:
        """Only a handler may take from the run's randomness. A property or a copy of a node must leave the run as it is."""
        own = (frame.f_code for frame in callers() if frame.f_globals is globals())
        return int(self.ctx.random.random() * FRACTIONS) if next(own, None) in CALLERS_OF_HANDLERS else 0

    def take_notices(self, notices: list[Any]) -> None:
        for code, subject, content in notices:
            if code == DROPPED:
                self.instances.pop(subject, None)
            elif code == NEIGHBOURS:
                self.ctx._neighbours[subject] = content
            else:
                actor = self.live.pop(subject, None)
                if code == BYZANTINE:
                    self.liars.add(subject)
                    self.down.pop(subject, None)
                elif actor is not None:
                    self.down = dict(sorted({**self.down, subject: actor}.items()))

    def handle(self, code: int, state: int, argument: Any, content: Any) -> None:
        ctx = self.ctx
        if self.has_checked:
            self.refuse_memory_of_invariants()
        if code != START and self.unstarted_count:
            # The other nodes join later.
            self.unstarted_count = 0
            self.check_invariants(self.live, self.down)
        if code == START:
            self.unstarted_count = max(0, self.unstarted_count - (ctx.restarts == 0))
            instance = self.create(state)
        elif self.is_search:
            instance = Instance(self.restore(self.instances[state].origin))
        else:
            instance = self.instances[state]
        instance.origin = self.origin
        self.call_handler(instance.actor, code, argument, content)
        if self.is_search:
            self.store(instance)
        else:
            self.observe(instance)

    def observe(self, instance: Instance) -> None:
        if self.declaration.has_state:
            self.publish(instance)
        if self.invariants and not self.unstarted_count:
            self.check_invariants(self.live, self.down)
        if self.holding and not self.unstarted_count:
            self.follow_eventual_properties()

    def call_handler(self, actor: Any, code: int, argument: Any, content: Any) -> None:
        ctx, self.culprit = self.ctx, HANDLERS[code]
        ctx._question_count = 0
        if self.declaration.roles and code <= REQUEST and not defines(actor.__class__, self.culprit):
            remedy = "; name the nodes that clients ask in workload.contacts" * (code == REQUEST)
            raise TypeError(f"{type(actor).__name__} has no {self.culprit} for {brief(content)}{remedy}")
        if code == MESSAGE:
            actor.on_message(ctx, argument, content)
        elif code == TIMER:
            actor.on_timer(ctx, content)
        elif code == REQUEST:
            self.note_request(content, is_update=argument)
            if (result := actor.on_request(ctx, content)) is not None:
                raise TypeError(f"on_request returned {brief(result)}, which no client sees; use ctx.reply(request, answer)")
        elif code == SYNCED:
            actor.on_synced(ctx, argument)
        else:
            actor.on_start(ctx)
            if ctx.restarts > 0 or content:
                self.culprit = "on_recover"
                if content and not defines(actor.__class__, "on_recover"):
                    raise TypeError(f"{type(actor).__name__} writes to its log, but has no method on_recover that reads it")
                actor.on_recover(ctx, content)
            if argument is not None:
                self.take_initial_state(actor, argument)

    def new_actor(self) -> Any:
        self.culprit = "__init__"
        roles, role = self.declaration.roles, self.ctx.role or ""
        if roles and role not in roles and not any(defines(self.actor, handler) for handler in HANDLERS):
            raise Refusal(f"role_classes lacks the role {role!r}" if role else "this node has no role; give it one under [roles]")
        return roles.get(role, self.actor)()

    def restore(self, origin: Origin | None) -> Any:
        """A new object in this state. It repeats the handlers since the last state that can be copied, without their effects."""
        steps = []
        while origin is not None and origin.original is None:
            steps.append(origin)
            origin = origin.before
        actor = None if origin is None else self.copier().copy(origin.original)
        ctx, present, was_quiet = self.ctx, dict(vars(self.ctx)), self.output.is_quiet
        self.output.is_quiet = True
        try:
            for step in reversed(steps):
                code, _, ctx.node, ctx._inputs, _, argument, depth, content = loads(step.event[0])
                ctx._effects, ctx._next_draw, ctx._ask = [], FIRST_DRAW, iter(step.answers).__next__
                ctx._neighbours = {ctx.node: step.event[1]}
                actor = self.new_actor() if code == START else actor
                if depth:
                    content = BUILDERS[content[1]](content[2:]) if depth == 1 else rebuild(content)
                self.call_handler(actor, code, argument, content)
        except Exception as error:  # noqa: BLE001
            raise Refusal(f"the protocol does not repeat: with the same inputs, {describe_error(self.culprit, error)}") from None
        finally:
            vars(ctx).update(present)
            self.output.is_quiet = was_quiet
        return actor

    def copier(self) -> Copier:
        if self.known_copier is None:
            from ._copies import Copier

            self.known_copier = Copier(self.shared.objects(), self.leave_out)
        return self.known_copier

    def leave_out(self, gap: str) -> None:
        if self.is_search and gap not in self.gaps:
            self.gaps.add(gap)
            self.ctx._effects.append((effect.LEFT_OUT, gap))

    def follow_eventual_properties(self) -> None:
        for index, claim in enumerate(self.eventually):
            arguments = (dict(self.live), dict(self.down))[: 1 + sees_down(claim)]
            try:
                result = claim(*arguments)
                holds = not is_conjunction(claim) if result is None else not isinstance(result, str) and bool(result)
            except Exception:  # noqa: BLE001
                # Before the end, a property may lack what it needs.
                holds = False
            if holds != self.holding[index]:
                self.holding[index] = holds
                self.ctx._effects.append((effect.HOLDS, index, holds))

    def create(self, state: int) -> Instance:
        ctx, instance = self.ctx, Instance(self.new_actor())
        if not self.is_search:
            self.instances[state] = instance
            if ctx.node not in self.liars:
                self.live[ctx.node] = instance.actor
                self.down.pop(ctx.node, None)
                if ctx.restarts > 0 and (self.actor.invariants or self.actor.eventually):
                    self.live = dict(sorted(self.live.items()))
        return instance

    def take_initial_state(self, actor: Any, given: dict[str, Any]) -> None:
        for name in self.declaration.variables:
            if dashed(name) in given:
                try:
                    setattr(actor, name, convert_like(getattr(actor, name, None), given[dashed(name)]))
                except (AttributeError, TypeError) as error:
                    raise Refusal(f"[initial] cannot set {dashed(name)}: {error}") from None
        if hasattr(actor, "on_initial"):
            self.culprit = "on_initial"
            actor.on_initial(self.ctx)

    def note_request(self, request: operations.Request, *, is_update: bool) -> None:
        self.ctx._requests.add((request.id, type(request)))
        if is_update and self.tracks_updates:
            is_by_message = isinstance(request, operations.Broadcast) and not self.lists_applied
            self.updates[getattr(request, "message") if is_by_message else request.id] = request.id  # noqa: B009

    def publish(self, instance: Instance) -> None:
        """Tells the engine the replicated state if it has changed, and the updates that are new in it."""
        self.culprit = "replicated_state"
        actor = instance.actor
        if self.may_keep_no_state and not keeps_state(actor):
            if not instance.is_excluded:
                instance.state, instance.applied, instance.is_excluded = None, set(), True
                self.ctx._effects.append((effect.STATE, None))
            return
        value = type(actor).replicated_state(actor)
        own = instance.state = instance.state or Published(value)
        instance.is_excluded = False
        news: Any = NO_NEWS
        if type(value) is set and not self.agreement.compares_objects and value == own.items:
            own.value = value
        else:
            news = self.report_state(own, value)
        if self.lists_applied:
            self.culprit = "applied_requests"
            self.report_applied(instance, list(type(actor).applied_requests(actor)), "the ids of requests")
        elif self.tracks_updates and news is not NO_NEWS:
            self.report_applied(instance, flatten(news), "the delivered messages of a broadcast, as a set or a list")

    def report_state(self, own: Published, value: Any) -> Any:
        """Returns the part of the state that may be new."""
        own.value = list(value) if isinstance(value, ValuesView) else value
        if change := self.agreement.change_of_set(own):
            gained, forms = change
            if forms:
                self.ctx._effects.append((effect.CHANGED, *forms))
            return gained
        if not self.agreement.renew_token(own, self.published_states()):
            return NO_NEWS
        self.ctx._effects.append((effect.STATE, *with_value(own.token, value)))
        return value

    def published_states(self) -> Iterator[Published]:
        yield from (instance.state for instance in self.instances.values() if instance.state is not None)

    def report_applied(self, instance: Instance, numbers: Any, wanted: str) -> None:
        if not isinstance(numbers, list | tuple | set | frozenset) or not set(map(type, numbers)) <= {int}:
            raise TypeError(f"{self.culprit} must return {wanted}, not {brief(numbers)}")
        if added := self.updates.keys() & (set(numbers) - instance.applied):
            instance.applied |= added
            self.ctx._effects.append((effect.APPLIED, *sorted(self.updates[number] for number in added)))

    def store(self, instance: Instance) -> None:
        """An opaque state is the same as another only if it came about in the same way."""
        copier, origin = self.copier(), instance.origin
        assert origin is not None
        fingerprint = copier.fingerprint(instance.actor)
        state = self.ids.setdefault((self.ctx.node, fingerprint or (origin.event, *origin.answers)), len(self.ids) + 1)
        if state not in self.instances:
            self.instances[state] = instance
            if fingerprint is not None and copier.fingerprint(copier.copy(instance.actor)) == fingerprint:
                origin.original = instance.actor
        self.ctx._effects.append((effect.BECAME, state))

    def evidence_against(self, claim: Callable[..., Any], live: dict[int, Any], down: dict[int, Any]) -> str | None:
        self.culprit = claim.__name__
        return self.judge.evidence_against(claim, live, down)

    def check_invariants(self, nodes: dict[int, Any], down: dict[int, Any]) -> None:
        self.judge.fingerprints.clear()
        for index, invariant in list(self.invariants.items()):
            if evidence := self.evidence_against(invariant, nodes, down):
                self.ctx._effects.append((effect.VIOLATED, index, evidence))
                if not self.is_search:
                    del self.invariants[index]

    def begin(self, _: int, settings: Any) -> None:
        options, variant, roles, self.ctx._region_of, self.ctx.nodes, self.is_search, self.watches_globals, *rest = settings
        is_compared, keeps_inputs, ignores_properties, self.debugger.awaits_failure = rest
        self.keeps_inputs = keeps_inputs or self.is_search
        # Of the two processes of a comparison, one suffices.
        is_watched = self.is_search or (is_compared and (self.pipes.has_own_engine or self.files.access == Access.WRITE))
        self.judge.watched_count = WATCHED_NODES if is_watched else 0
        for role in self.declaration.roles:
            if role not in roles:
                raise Refusal(f"role_classes has {role!r}, but the scenario's [roles] has {', '.join(roles) or 'none'}")
        if ignores_properties:
            self.invariants, self.eventually = {}, ()
        self.unstarted_count = 0 if self.is_search else self.ctx.nodes
        self.holding = [None] * len(self.eventually) * (self.ctx.nodes <= FOLLOWED_NODES_MAX)
        self.ctx._is_search, self.ctx._roles = self.is_search, roles
        self.ctx._role_of = {node: role for role, nodes in roles.items() for node in nodes}
        for actor, name in self.declaration.settable:
            self.globals.set_option(
                actor, name, options[dashed(name)] if name in self.declaration.options else dashed(name) == variant
            )
        self.shared_state.tripwire.renew_copies()
        if self.is_search:
            self.globals = self.shared
            self.globals.widen()
            self.globals.remember()
        self.guards.is_armed = True

    def end(self, _: int, has_failed: bool) -> None:
        try:
            if not has_failed and self.live:
                self.check_invariants(self.live, self.down)
                self.ctx._effects += [
                    (effect.EVENTUALLY, self.evidence_against(claim, self.live, self.down)) for claim in self.eventually
                ]
        except Exception as error:  # noqa: BLE001
            self.ctx._effects.append(self.failure(error))
        self.debugger.end_run()
        self.guards.is_armed = False
        if self.has_checked:
            self.refuse_memory_of_invariants()
        change = self.shared_state.describe_change() or self.describe_change_of_context() or self.files.describe_memory()
        self.ending.end_run()
        self.drop_nodes()
        if self.pipes.has_own_engine and self.files.has_withheld():
            raise Refusal("the class writes files")
        self.ctx._effects.append((effect.ANSWER, encode((change, list(WARNINGS)))))

    def describe_change_of_context(self) -> str | None:
        added = sorted(vars(self.ctx).keys() - self.context_names)
        return f"the attribute ctx.{added[0]}{KEEP_IN_SELF}" if added else None

    def drop_nodes(self) -> None:
        """Completes the files that they hold. Without a file, the end of the process is quicker."""
        if self.files.streams:
            self.instances, self.live, self.down = {}, {}, {}
            gc.collect()
        self.files.flush()

    def copy(self, state: int, new_state: int) -> None:
        instance, copier = self.instances[state], self.copier()
        actor = copier.copy(instance.actor) if copier.fingerprint(instance.actor) else None
        if actor is None and not self.keeps_inputs:
            self.ctx._effects.append((effect.ASK_INPUTS,))
        else:
            self.instances[new_state] = Instance(self.restore(instance.origin) if actor is None else actor, instance.origin)

    def show_state(self, state: int, _: None) -> None:
        self.culprit, actor = "replicated_state", self.instances[state].actor
        value = type(actor).replicated_state(actor)
        self.ctx._effects.append((effect.ANSWER, encode(list(value.items()) if isinstance(value, OrderedDict) else value)))

    def show_variables(self, state: int, _: None) -> None:
        self.culprit, actor = "declared_state", self.instances[state].actor
        # A variable may belong to some roles only.
        values = [getattr(actor, name, *[None] * bool(self.declaration.roles)) for name in self.declaration.variables]
        values = [name_of(value) if isinstance(value, enum.Enum) else value for value in values]
        if self.declaration.has_state:
            values.append(type(actor).replicated_state(actor) if keeps_state(actor) else None)
        self.ctx._effects.append((effect.ANSWER, encode(tuple(values))))

    def show_fields(self, state: int, _: None) -> None:
        self.ctx._effects.append((effect.ANSWER, encode(describe_fields(self.instances[state].actor))))

    def show_summary(self, state: int, _: None) -> None:
        self.culprit, actor = "summary", self.instances[state].actor
        summary = type(actor).summary(actor)
        fields = {name: getattr(value, "name", value) for name, value in dict(summary).items() if value is not None}
        numbers = {name: int(value) for name, value in fields.items() if isinstance(value, int) and has_form(int(value), "n")}
        texts = {name: value for name, value in fields.items() if isinstance(value, str)}
        if len(texts) > 1 or len(numbers) > 3 or len(texts) + len(numbers) < len(fields):
            raise TypeError(f"a summary is a dict with at most one text and three whole numbers from 0, not {brief(summary)}")
        self.ctx._effects.append((effect.ANSWER, encode({**texts, **numbers})))

    def check_states(self, _: int, states: Iterable[int | None]) -> None:
        """The states of the nodes that are up may be followed by those of the nodes that are down."""
        live: dict[int, Any] = {}
        down: dict[int, Any] = {}
        for index, state in enumerate(states):
            if state is not None:
                (live if index < self.ctx.nodes else down)[index % self.ctx.nodes] = self.instances[state].actor
        self.check_invariants(live, down)
        self.has_checked = True
        if self.ctx._effects:
            self.refuse_memory_of_invariants()

    def refuse_memory_of_invariants(self) -> None:
        self.has_checked = False
        if change := self.globals.describe_change():
            problem = "a search visits states in the order of no run, so an invariant cannot remember them"
            raise Refusal(f"an invariant changed {change}; {problem}. Judge it with run or check")


CALLERS_OF_HANDLERS = [one.__code__ for one in (Worker.serve, Worker.call_handler, Worker.new_actor, Worker.take_initial_state)]


def keeps_state(actor: Any) -> bool:
    return defines(actor.__class__, "replicated_state") and bool(type(actor).keeps_state(actor))

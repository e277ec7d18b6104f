"""Run a plan's steps on the simulated cluster, without a bot."""

from bot.core.step_ticket import PROBE_PREFIX


def run_step(hosts, step):
    """Assert that the step's probe passes, or its guard and its command."""
    if step.wait:
        output = hosts.cluster.run(str(step.on), (*PROBE_PREFIX, *step.argv))
        assert output.exit == 0, output
        return
    output = hosts.cluster._run_guard(str(step.on), step.guard, 10.0)
    assert output.exit == 0, output
    status = hosts.run_words(str(step.on), step.argv)
    assert status.result == "success exited 0", status

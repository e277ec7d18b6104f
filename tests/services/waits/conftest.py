from tests.services.waits.harness import site  # noqa: F401 - a fixture

"""Tests that set no queue. test_isolation.py runs them in a project that has a real cluster."""

import os
from urllib.request import ProxyHandler, build_opener

from django.core import mail
from django.http import HttpResponse
from django.test import LiveServerTestCase, TestCase, override_settings
from django.urls import path
from shop import tasks
from startup.models import kept_clients

from glassraft import JobQueue, using
from glassraft.django import get_queue, submit_on_commit
from glassraft.testing import assert_submitted, drain


def enqueue_in_view(request):
    return HttpResponse(tasks.add.enqueue(3, 4).id)


urlpatterns = [path("", enqueue_in_view)]


class OwnQueue(TestCase):
    def setUp(self):
        assert get_queue().list()["jobs"] == []

    def test_every_way_to_submit_reaches_the_queue(self):
        tasks.add.enqueue(0, 1)
        tasks.native.submit(2)
        with self.captureOnCommitCallbacks(execute=True):
            submit_on_commit(tasks.add, 0, 3)
            submit_on_commit(tasks.native, 4)
        for number, client in enumerate((get_queue(), *kept_clients), 5):
            client.submit(tasks.native, number)
        assert [job.result() for job in drain(raise_errors=True)] == [1, 2, 3, 4, 5, 6, 7]

    def test_emptying_the_outbox_keeps_the_jobs(self):
        tasks.add.enqueue(1, 2)
        mail.outbox = []
        assert_submitted(tasks.add, 1, 2)

    async def test_async_test_has_a_queue(self):
        await tasks.add.aenqueue(1, 2)
        assert_submitted(tasks.add, 1, 2)

    def test_using_selects_a_cluster_until_its_block_ends(self):
        with JobQueue(os.environ["SHOP_CLUSTER"]) as queue, using(queue):
            tasks.add.enqueue("selected", "")
            tasks.native.submit("selected")
        tasks.native.submit(1)
        assert len(drain()) == 1

    @override_settings(TASKS={"default": {"BACKEND": "glassraft.django.Backend", "OPTIONS": {"CLUSTER": "none.json"}}})
    def test_cluster_need_not_exist(self):
        tasks.add.enqueue(1, 2)
        assert len(drain()) == 1


class ClassData(TestCase):
    @classmethod
    def setUpTestData(cls):
        cls.result_id = tasks.add.enqueue("class data", "").id

    def test_job_was_accepted(self):
        assert self.result_id


@override_settings(ROOT_URLCONF=__name__)
class LiveServer(LiveServerTestCase):
    def test_job_of_the_servers_thread_reaches_the_tests_queue(self):
        with build_opener(ProxyHandler({})).open(self.live_server_url) as response:
            assert drain(raise_errors=True) == [response.read().decode()]
